/** Uploads the layers of an image that its namespace does not have yet. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { HookContext } from '../../../cli/feature.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { blobOf, type FileBlob } from '../../../core/model/spec/artifact.ts';
import { BlobClient } from '../../artifacts/cli/blob-client.ts';
import { sendContents } from '../../artifacts/cli/send.ts';
import type { ImageContents } from '../core/contents.ts';
import type { ImagePush } from '../core/schema.ts';
import { ImageArchive } from './image-archive.ts';
import { ImageClient } from './image-client.ts';

/** `source` is an image archive. `sentBytes` counts the new files before compression. */
export async function pushArchive(
  { client: { transport }, command, shell }: HookContext,
  target: Pick<ImagePush, 'name' | 'namespace'>,
  source: AsyncIterable<Uint8Array>,
) {
  const guard = await UploadGuard.open(shell, command.optsWithGlobals());
  const folder = await mkdtemp(join(tmpdir(), 'tendril-image-'));
  try {
    const archive = await ImageArchive.unpack(source, folder, guard);
    const platforms = await archive.readPlatforms(target.name);
    const push = { ...target, platforms: platforms.map(withoutPaths) };
    const images = new ImageClient(transport);
    const missing = new Set(await images.findMissing(push));
    const origins = platforms
      .flatMap(({ config, layers }) => [config, ...layers])
      .filter(({ sha256 }) => missing.delete(sha256))
      .map((file) => ({ blob: blobOf(file), bytes: file.path }));
    const outcome = await sendContents(new BlobClient(transport, 'gzip'), shell, origins, () =>
      images.push(push),
    );
    return { ...outcome, sentBytes: origins.reduce((sum, { blob }) => sum + blob.bytes, 0) };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

export function withoutPaths({ config, layers }: ImageContents): ImagePush['platforms'][number] {
  const pick = ({ bytes, sha256 }: FileBlob) => ({ sha256, bytes });
  return { config: pick(config), layers: layers.map(pick) };
}
