/** The store in which a node keeps copies for the other nodes of its site. */
import { join } from 'node:path';
import { handle, type NodeCallHandler } from '../../../../io/node-server.ts';
import type { Logger } from '../../../../ports/logger.ts';
import { CALL_PEER_STORE, copyRequestSchema } from '../../core/copies/messages.ts';
import { STORE_DEFAULTS } from '../../core/copies/schema.ts';
import { CopyStore, type CopyStoreComponents } from './copy-store.ts';
import { FolderStorage } from './folder-storage.ts';
import { decodeFrame, encodeFrame } from './frames.ts';

export function createPeerHandler(
  {
    clock,
    history,
    logger,
  }: Pick<CopyStoreComponents, 'clock' | 'history'> & { readonly logger: Logger },
  dataDirectory: string,
): NodeCallHandler {
  const directory = join(dataDirectory, 'peer-copies');
  let settings = STORE_DEFAULTS;
  const store = new CopyStore(
    {
      clock,
      history,
      storage: new FolderStorage(directory),
      settings: () => settings,
      quotaHolderOf: (site) => site,
      assertInCharge: () => undefined,
      onSweepFailed: (error) =>
        logger.warn({ problem: String(error) }, 'cannot delete expired peer copies'),
    },
    directory,
  );
  return handle(CALL_PEER_STORE, async ({ frame, ...current }) => {
    settings = current;
    const reply = await store.handle(decodeFrame(copyRequestSchema, Buffer.from(frame, 'base64')));
    return { frame: encodeFrame(reply).toString('base64') };
  });
}
