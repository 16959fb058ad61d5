/** Reads the tarball that `npm run package` builds. All functions fail with `invalid_package`. */
import { pipeline, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { createGunzip } from 'node:zlib';
import * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { type PackageFacts, VERSION_PATTERN } from '../../core/base/versions.ts';
import { CodedError } from '../../core/model/errors.ts';
import { readTar, segmentsOf, type TarEntry, writeTar } from '../../formats/tar.ts';
import { systemCode } from '../../io/system-code.ts';
import { PROGRAM_PATH } from './version-folders.ts';

export interface PackageContents extends PackageFacts {
  /** The version of the Node that belongs to the package, if it has one. */
  readonly nodeVersion: string | undefined;
  /** The files, keyed by their path in the package. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

type PackedBytes = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

const NODE_FOLDER = 'node/';
const versionSchema = z.string().check(z.regex(VERSION_PATTERN));

const manifestSchema = z.object({
  name: z.literal('tendril'),
  version: versionSchema,
  nodeVersion: z.optional(versionSchema),
  os: z.tuple([z.string()]),
  cpu: z.tuple([z.string()]),
});

/** Unpacks and validates a package without Node, such as the `program` of `splitPackage`. */
export async function readPackage(packed: Uint8Array): Promise<PackageContents> {
  const files = new Map<string, Buffer>();
  for await (const { content, path } of readFiles([packed], limits.packageBytes))
    files.set(path, Buffer.concat(await Readable.from(content).toArray()));
  const manifest = manifestSchema.safeParse(parseJson(files.get('package.json')?.toString() ?? ''));
  if (!manifest.success || !files.has(PROGRAM_PATH))
    throw new CodedError('invalid_package', 'it is not a tendril package for a specific platform');
  const { cpu, nodeVersion, os, version } = manifest.data;
  return { version, nodeVersion, platform: `${os[0]}-${cpu[0]}`, files };
}

/**
 * Separates Node, which is nine tenths of a package and changes less often, so that only the nodes
 * that lack it download it. Both parts are uncompressed packages, so that they can travel as
 * deltas (ADR 0034).
 */
export async function splitPackage(packed: Buffer): Promise<{ program: Buffer; nodejs?: Buffer }> {
  let hasNode = false;
  async function* select(wantsNode: boolean): AsyncGenerator<TarEntry> {
    for await (const entry of readFiles([packed], limits.fullPackageBytes)) {
      const isNode = entry.path.startsWith(NODE_FOLDER);
      hasNode ||= isNode;
      const path = `package/${entry.path.slice(isNode ? NODE_FOLDER.length : 0)}`;
      if (isNode === wantsNode) yield { ...entry, path };
    }
  }
  const pack = (entries: AsyncIterable<TarEntry>) => buffer(Readable.from(writeTar(entries)));
  const nodejs = await pack(select(true));
  return { program: await pack(select(false)), ...(hasNode ? { nodejs } : {}) };
}

/** Yields the files with their paths in the package, and keeps none of them in memory. */
export async function* readFiles(packed: PackedBytes, maxBytes: number): AsyncGenerator<TarEntry> {
  for await (const entry of explainDamage(readTar(decompress(packed, maxBytes)))) {
    if (entry.kind === 'folder') continue;
    const [top, ...segments] = segmentsOf(entry.path);
    if (entry.kind !== 'file' || top !== 'package' || segments.includes('..'))
      throw new CodedError('invalid_package', `${entry.path} is not a plain file of the package`);
    yield { ...entry, path: segments.join('/'), content: explainDamage(entry.content) };
    // A package in memory needs no I/O, so a slow node would otherwise miss its heartbeats.
    await setImmediate();
  }
}

async function* decompress(packed: PackedBytes, maxBytes: number): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of gunzipUnlessTar(packed)) {
    bytes += chunk.length;
    if (bytes > maxBytes)
      throw new CodedError('invalid_package', `it unpacks to over ${maxBytes} bytes`);
    yield chunk;
  }
}

async function* gunzipUnlessTar(packed: PackedBytes): AsyncGenerator<Uint8Array> {
  const chunks = (async function* () {
    yield* packed;
  })();
  try {
    const first = (await chunks.next()).value ?? new Uint8Array();
    const all = (async function* () {
      yield first;
      yield* chunks;
    })();
    const isTar = Buffer.from(first.subarray(257, 262)).toString() === 'ustar' && first[0] !== 0x1f;
    yield* isTar ? all : pipeline(Readable.from(all), createGunzip(), () => undefined);
  } finally {
    await chunks.return();
  }
}

/** By the error codes of zlib and of the tar reader. */
const DAMAGES: Readonly<Record<string, string>> = {
  Z_BUF_ERROR: 'it is truncated',
  Z_DATA_ERROR: 'it is damaged, or it is not a .tgz file',
  runtime_failed: 'its archive is damaged or incomplete',
};

async function* explainDamage<T>(items: Iterable<T> | AsyncIterable<T>): AsyncGenerator<T> {
  try {
    yield* items;
  } catch (error) {
    const damage = DAMAGES[systemCode(error)];
    throw damage ? new CodedError('invalid_package', damage, [], error) : error;
  }
}
