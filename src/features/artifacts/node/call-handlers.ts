import { handle, type NodeCallHandler } from '../../../io/node-server.ts';
import { READ_BLOB } from '../core/node-calls.ts';
import type { ArtifactLoader } from './artifact-loader.ts';

export function createArtifactHandlers(loader: ArtifactLoader): NodeCallHandler[] {
  return [
    handle(READ_BLOB, ({ bytes, from, sha256 }) =>
      loader.read({ sha256, bytes, folder: false }, from),
    ),
  ];
}
