/**
 * Finds out whether a power cut has damaged an image. The test is the same for every engine and
 * image store: a new container must have the files that the image's layers contain.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { pipeline, type Transform } from 'node:stream';
import zlib from 'node:zlib';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { ChunkReader } from '../../../formats/chunk-reader.ts';
import { readTarEntries } from '../../../formats/tar.ts';
import type { ImageFile } from '../../../ports/local-image.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import { type EngineCall, readRefusal, succeeded } from '../engine/engine-http.ts';
import { helperConfig } from '../helper-config.ts';
import { LayerComparison } from './layer-comparison.ts';

const MAGIC_BYTES = 4;

/**
 * `layers` are the node's own copies. Without them, the engine exports its copies. An image that
 * cannot be read is damaged, but the call rejects if the engine is down or has no disk space.
 */
export async function isImageDamaged(
  engine: EngineApi,
  name: string,
  layers: readonly ImageFile[] | undefined,
): Promise<boolean> {
  const container = `tendril-verify-${createHash('sha256').update(name).digest('hex')}`;
  await engine.removeContainer(container); // a crash may have left it behind
  try {
    const image = await engine.images.inspect(name);
    if (image === null) return false;
    const comparison = new LayerComparison();
    for (const { path, sha256 } of layers ?? [])
      if ((await comparison.add(createReadStream(path))) !== `sha256:${sha256}`) return true;
    // An engine may write the whole archive to a temporary folder before it responds.
    const save = { path: `/images/${image.Id}/get`, idleTimeoutMs: 0 };
    if (!layers) await readArchive(engine, save, (saved) => addSaved(comparison, saved));
    await engine.createContainer(container, helperConfig(image.Id));
    const path = `/containers/${container}/export`;
    const damage = await readArchive(
      engine,
      { path, idleTimeoutMs: limits.engineReplyTimeoutMs },
      (root) => comparison.findDamage(image.RootFS?.Layers ?? [], root),
    );
    return damage !== null;
  } catch (error) {
    if (error instanceof CodedError && error.code === 'unavailable') throw error;
    if (!/no space left|quota exceeded/i.test(String(error))) return true;
    throw new CodedError('disk_full', 'cannot verify the image after a restart', [], error);
  } finally {
    await engine.removeContainer(container);
  }
}

async function readArchive<Value>(
  engine: EngineApi,
  call: Omit<EngineCall, 'method'>,
  read: (archive: AsyncIterable<Uint8Array>) => Promise<Value>,
): Promise<Value> {
  const response = await engine.calls.stream({ ...call, method: 'GET' });
  try {
    if (response.statusCode !== 200) succeeded(await readRefusal(response));
    return await read(response);
  } finally {
    response.destroy();
  }
}

/** The formats of `docker save` differ, so each file is tried, and recognised by its hash. */
async function addSaved(comparison: LayerComparison, saved: AsyncIterable<Uint8Array>) {
  const reader = new ChunkReader(saved, () => new Error('the archive is incomplete'));
  for await (const { bytes, kind } of readTarEntries(reader)) {
    if (kind !== 'file' || bytes < MAGIC_BYTES) continue;
    const magic = await reader.take(MAGIC_BYTES);
    const stored = (async function* () {
      yield magic;
      yield* reader.pieces(bytes - MAGIC_BYTES);
    })();
    const decoder = createDecoder(magic.toString('hex'));
    await comparison.add(decoder ? pipeline(stored, decoder, () => undefined) : stored);
    await stored.return(); // a decoder may end before its input, which must not be read twice
  }
}

/** containerd keeps a layer as the registry has sent it. */
function createDecoder(magic: string): Transform | undefined {
  const { createZstdDecompress } = zlib as { createZstdDecompress?: () => Transform };
  if (magic.startsWith('1f8b08')) return zlib.createGunzip();
  return magic === '28b52ffd' ? createZstdDecompress?.() : undefined;
}
