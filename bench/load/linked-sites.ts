/**
 * One-box sites of a real root, many in one process. Each is a real orchestrator core that joins
 * with its own key, and has the real uplink over MQTT and TLS. Its log is in memory, and its node
 * is simulated.
 */
import { randomBytes } from 'node:crypto';
import { MqttUplink } from '../../src/adapters/mqtt/uplink.ts';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { makeKey } from '../../src/adapters/tls/certificate-request.ts';
import { dialOptions } from '../../src/adapters/tls/dial.ts';
import { joinParent } from '../../src/adapters/tls/join-client.ts';
import { Addresses } from '../../src/core/base/addresses.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { textHash } from '../../src/core/base/text-hash.ts';
import { Level } from '../scale/level.ts';
import { VirtualNode } from '../scale/virtual-node.ts';
import { VirtualOrchestrator } from '../scale/virtual-orchestrator.ts';
import { serveParent } from '../subprocess/serve-parent.ts';

export interface SiteInvitation {
  readonly name: string;
  readonly url: string;
  readonly token: string;
}

export interface LinkedSiteStatus {
  /** How many sessions the root has responded to. */
  readonly sessions: number;
  /** How many instances the node has started. */
  readonly starts: number;
}

const TICK_MS = 250;
const POSITION = { latitude: 48.4, longitude: 10 };

export function runLinkedSites(): void {
  const sites: (() => LinkedSiteStatus)[] = [];
  serveParent({
    join: async (invitation: SiteInvitation) => sites.push(await startSite(invitation)),
    status: () => sites.map((readStatus) => readStatus()),
  });
}

async function startSite({ name, token, url }: SiteInvitation): Promise<() => LinkedSiteStatus> {
  const keyPem = await makeKey();
  const joined = await joinParent({
    url,
    token,
    name,
    kind: 'cluster',
    keyPem,
    clock: systemClock,
  });
  // With the same seed, all sites would reconnect at the same moment.
  const random = new Prng(textHash([name]));
  const uplink = new MqttUplink(
    { clock: systemClock, warn: (problem) => process.stderr.write(`${name}: ${problem}\n`) },
    {
      addresses: new Addresses({ configured: url, random }),
      name,
      tls: () => dialOptions({ ...joined, keyPem }),
    },
  );
  const level = new Level();
  const site = new VirtualOrchestrator({
    name,
    level,
    clockOffsetMs: 0,
    parent: {
      level,
      sendUp: (_, message) => uplink.send(message),
      restartLink: (reason) => uplink.reopen(reason),
    },
  });
  const box = { name: `${name}-box`, parent: site, position: POSITION, random, clockOffsetMs: 0 };
  const node = new VirtualNode(box, Date.now());
  const tick = () => {
    node.tick(Date.now());
    site.tick(Date.now());
  };
  site.register(node);
  tick();
  site.connect(node);
  setInterval(tick, TICK_MS);
  const sessions = new Set<string>();
  uplink.open({
    opened: () => {
      site.linkOpened(randomBytes(9).toString('base64url'));
      tick();
    },
    received: (message) => {
      if (message.type !== 'desired') return;
      sessions.add(message.session);
      site.received(level.encode(message));
      tick();
    },
    closed: () => site.linkClosed(),
  });
  return () => ({ sessions: sessions.size, starts: node.starts });
}
