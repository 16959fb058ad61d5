/**
 * Puts a delivered image into the engine (ADR 0037). The engine pulls it from loopback, or is sent
 * an archive if it runs in another network namespace.
 */
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { type Result, refused } from '../../../core/base/result.ts';
import { type TarEntry, writeTar } from '../../../formats/tar.ts';
import type { LocalImage } from '../../../ports/local-image.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import type { ImageTransfer } from '../engine/engine-images.ts';
import { deliveredNameOf } from './delivered-names.ts';
import { serveImage } from './loopback-registry.ts';

/** Stores the image under `deliveredNameOf`. A refusal carries the engine's message. */
export async function sendImage(
  engine: EngineApi,
  image: LocalImage,
  transfer: ImageTransfer,
): Promise<Result<unknown, string>> {
  return (await pull(engine, image, transfer)) ?? (await load(engine, image, transfer));
}

/** Returns null if the engine cannot reach the loopback interface of this process. */
async function pull(engine: EngineApi, image: LocalImage, transfer: ImageTransfer) {
  const { images } = engine;
  const { isPodman } = await engine.version();
  const registry = await serveImage(image, transfer.onProgress).catch(() => null);
  if (registry === null) return null;
  const { name } = registry;
  const pulled = isPodman
    ? images.pullWithoutTls(name, transfer)
    : images.pull(name, null, transfer);
  const outcome = await pulled.finally(registry.close);
  if (outcome.ok) {
    // In the engine's network namespace, the port may belong to another program.
    if (registry.wasReached()) await images.tag(name, deliveredNameOf(image.config.sha256));
    await images.remove(name);
  }
  return registry.wasReached() ? outcome : null;
}

async function load(engine: EngineApi, image: LocalImage, transfer: ImageTransfer) {
  const archive = Readable.from(writeTar(entriesOf(image)), { objectMode: false });
  try {
    return await engine.images.load(archive.pause().on('data', transfer.onProgress), transfer);
  } catch (error) {
    if (archive.errored === null) throw error;
    return refused(archive.errored.message);
  } finally {
    archive.destroy();
  }
}

/** The format of `docker save`. */
async function* entriesOf({ config, layers }: LocalImage): AsyncGenerator<TarEntry> {
  const header = { kind: 'file', mode: 0o644, uid: 0, gid: 0, modifiedMs: 0, target: '' } as const;
  const Layers = layers.map(({ sha256 }) => sha256);
  const RepoTags = [deliveredNameOf(config.sha256)];
  const manifest = Buffer.from(JSON.stringify([{ Config: config.sha256, Layers, RepoTags }]));
  yield { ...header, path: 'manifest.json', bytes: manifest.length, content: [manifest] };
  for (const [path, file] of new Map([config, ...layers].map((one) => [one.sha256, one])))
    yield { ...header, path, bytes: file.bytes, content: readLazily(file.path) };
}

async function* readLazily(path: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path);
}
