/** Streams a bundle to the orchestrator, because a small box may have no space for a copy. */

import { text } from 'node:stream/consumers';
import type { HookContext } from '../../../cli/feature.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import { printable } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { kindNamed } from '../../../core/kinds/registry.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import { blobOf, HASH_PATTERN } from '../../../core/model/spec/artifact.ts';
import { ChunkReader } from '../../../formats/chunk-reader.ts';
import { readTar, type TarEntry } from '../../../formats/tar.ts';
import { BlobClient } from '../../artifacts/cli/blob-client.ts';
import { sendContents } from '../../artifacts/cli/send.ts';
import { imageLimits } from '../core/limits.ts';
import { parseDocument } from '../core/oci.ts';
import { BUNDLE_BLOBS, BUNDLE_INDEX, bundleIndexSchema } from '../formats/bundle.ts';
import { decompress } from '../formats/layer.ts';
import { ImageClient } from './image-client.ts';
import { readArgument } from './read-file.ts';

const DAMAGE = ['artifact_damaged', 'image_invalid', 'runtime_failed'];

/** Pushes the bundle's images, and returns its manifests. A damaged bundle changes nothing. */
export async function loadBundle(
  { client: { transport }, shell }: HookContext,
  file: string,
): Promise<Manifest[]> {
  try {
    const entries = readTar(decompress(readArgument(shell, file), 'decompressing'));
    const { value: first } = await entries.next();
    if (first?.path !== BUNDLE_INDEX || first.bytes > imageLimits.imageDocumentBytes)
      throw damaged(`no ${BUNDLE_INDEX}`);
    const { images, resources } = parseDocument(
      bundleIndexSchema,
      await text(first.content),
      BUNDLE_INDEX,
    );
    const manifests = resources.map((one) => {
      const kind = kindNamed(one.kind);
      if (!kind) throw damaged(`unknown kind ${one.kind}`);
      const resource = parseDocument(kind.schema, JSON.stringify(one), one.kind);
      return { resource, file, line: 1, members: one.kind === 'Application' ? [] : undefined };
    });
    for await (const entry of entries) await upload(new BlobClient(transport), entry);
    for (const image of images) {
      const { effect } = await sendContents(new BlobClient(transport), shell, [], () =>
        new ImageClient(transport).push(image),
      );
      shell.stdout.write(`image/${printable(image.name)} ${effect}\n`);
    }
    return manifests;
  } catch (error) {
    if (!(error instanceof CodedError) || !DAMAGE.includes(error.code)) throw error;
    const what = `${file} is not an intact bundle (${withoutTitle(error.code, error.message)})`;
    throw new HintedError(
      'invalid_request',
      what,
      [],
      'Copy the file again, or recreate it with tendril bundle create.',
    );
  }
}

async function upload(client: BlobClient, { bytes, content, path }: TarEntry): Promise<void> {
  const blob = blobOf({ sha256: path.slice(BUNDLE_BLOBS.length), bytes });
  if (!HASH_PATTERN.test(blob.sha256)) throw damaged(`unexpected entry ${path}`);
  const reader = new ChunkReader(content as AsyncIterable<Uint8Array>, () =>
    damaged(`${path} is incomplete`),
  );
  do {
    const from = reader.position;
    const received = await client.send(
      blob,
      from,
      await reader.take(Math.min(limits.blobPieceBytes, bytes - from)),
    );
    if (received < reader.position)
      throw new CodedError('unavailable', 'the upload was interrupted; run the command again');
    await reader.discard(received - reader.position);
  } while (reader.position < bytes);
}

function damaged(what: string): CodedError {
  return new CodedError('image_invalid', what);
}
