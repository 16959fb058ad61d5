/** A node or a site that keeps backups for its parent. Every worker loads this file. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { handle } from '../../../io/node-server.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Uplink } from '../../../ports/uplink.ts';
import type { ParentEndpoint } from '../../../server/membership.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import type { BackupChunk } from '../core/member-copies.ts';

/** The minimum time between two offers. Each costs a TLS handshake, possibly on a metered link. */
const OFFER_MS = 20_000;

interface KeeperComponents {
  readonly clock: Clock;
  readonly endpoint: () => ParentEndpoint;
  readonly name: () => string;
}

export function createKeeper({ clock, endpoint, name }: KeeperComponents, dataDirectory: string) {
  const folder = join(dataDirectory, 'parent-backups');
  let nextOfferMs = 0;
  async function offer(): Promise<void> {
    if (clock.elapsedMs() < nextOfferMs || !existsSync(folder)) return;
    nextOfferMs = Infinity;
    try {
      const { offerBackup } = await import('./kept-backups.ts');
      // Usually nothing listens, or the parent itself, which refuses the offer.
      for (const url of endpoint().urls) await offerBackup(folder, name(), url).catch(() => null);
    } finally {
      nextOfferMs = clock.elapsedMs() + OFFER_MS;
    }
  }
  return {
    keep: async (chunk: BackupChunk) =>
      (await import('./kept-backups.ts')).keepChunk(folder, chunk),
    /** A member has no open port, so it offers the backup whenever it cannot reach its parent. */
    wrapUplink: (uplink: Uplink): Uplink => ({
      open: (listener) =>
        uplink.open({
          opened: () => listener.opened(),
          received: (message) => listener.received(message),
          closed(reason, silentMs) {
            listener.closed(reason, silentMs);
            offer().catch(() => null);
          },
        }),
      send: (message) => uplink.send(message),
      reopen: (reason) => uplink.reopen(reason),
      close: () => uplink.close(),
    }),
  };
}

export const recoveryOnNode: NodeFeature = {
  create({ clock, endpoint, role }, { directory, profile }) {
    if (role.type === 'replica') return {};
    const keeper = createKeeper({ clock, endpoint, name: () => profile.name }, directory);
    return {
      wrapUplink: keeper.wrapUplink,
      loadCallHandlers: async () => [
        handle((await import('../core/member-copies.ts')).CALL_KEEP_BACKUP, keeper.keep),
      ],
    };
  },
};
