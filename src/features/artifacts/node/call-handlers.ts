import { handle, type NodeCallHandler } from '../../../io/node-server.ts';
import type { NodeCallContext } from '../../../server/worker/call-handlers.ts';
import { READ_BLOB } from '../core/node-calls.ts';

export function createArtifactHandlers({ driver }: NodeCallContext): NodeCallHandler[] {
  return [
    handle(READ_BLOB, ({ bytes, from, sha256 }) =>
      driver.artifacts.read({ sha256, bytes, folder: false }, from),
    ),
  ];
}
