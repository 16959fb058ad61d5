/** Deltas between blob caches on real disks (ADR 0034). */
import { createHash, randomBytes } from 'node:crypto';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { deflateRawSync, gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { limits } from '../../../../core/base/limits/limits.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { type BlobReference, writeFolder } from '../../../../core/model/spec/artifact.ts';
import { formatHeader, paddingOf, TAR_END } from '../../../../formats/tar.ts';
import { VirtualClock } from '../../../../sim/memory/clock.ts';
import { CACHED_PATCH } from '../../core/eviction.ts';
import { artifactLimits } from '../../core/limits.ts';
import { BlobCache, type BlobSource } from '../blob-cache.ts';
import { FileBlobStore } from '../blob-store/blob-store.ts';
import { applyPatch } from './apply-patch.ts';
import { deltaModules } from './delta-modules.ts';
import { DICTIONARY_BYTES, encodeLength, RECORDS, SEGMENT_BYTES } from './format.ts';
import { readUpTo } from './ranges.ts';
import { extractTimes, restoreTimes } from './tar-times.ts';

const top = mkdtempSync(join(tmpdir(), 'tendril-deltas-'));
afterAll(() => rmSync(top, { recursive: true }));

class SmallDisk extends FileBlobStore {
  free = 2 ** 40;
  patches = 0;
  override freeBytes = async () => this.free;
  override draft(hash: string, name: string) {
    if (name === CACHED_PATCH) this.patches += 1;
    return super.draft(hash, name);
  }
}

class Box {
  readonly directory = mkdtempSync(join(top, 'box-'));
  readonly store = new SmallDisk(this.directory);
  readonly clock = new VirtualClock();
  readonly used: BlobReference[] = [];
  readonly parent: Box | undefined;
  cache = this.restart();
  received = 0;
  /** The link is down once this many bytes were received. */
  cutAt = Number.POSITIVE_INFINITY;
  onDelta = async (chunk: Uint8Array) => chunk;

  constructor(parent?: Box) {
    this.parent = parent;
  }

  /** `isFrugal`: everything that is not in use is evicted at once. */
  restart(isFrugal = false): BlobCache {
    const sourceOf = ({ cache }: Box): BlobSource => ({
      hasDeltas: true,
      read: async (blob, from, delta) =>
        this.#carry(
          await (delta
            ? cache.readDelta(blob, from, delta, this.directory)
            : cache.read(blob, from)),
          !!delta,
        ),
    });
    const sources = () => (this.parent ? [sourceOf(this.parent)] : []);
    const frugal = isFrugal && { blobCacheBytes: 0, blobKeptMs: Number.NEGATIVE_INFINITY };
    const { clock, store } = this;
    this.cache = new BlobCache(
      { clock, store, sources, deltas: deltaModules, used: () => this.used },
      { ...artifactLimits, blockBytes: 1, ...frugal },
    );
    return this.cache;
  }

  async *#carry(chunks: AsyncIterable<Uint8Array>, isDelta: boolean) {
    for await (const chunk of chunks) {
      const piece = chunk.subarray(0, this.cutAt - this.received);
      this.received += piece.length;
      yield isDelta ? await this.onDelta(piece) : piece;
      if (piece.length < chunk.length) throw new CodedError('unreachable', 'the link is down');
    }
  }

  async put(data: Buffer, folder = false): Promise<BlobReference> {
    const blob = {
      sha256: createHash('sha256').update(data).digest('hex'),
      bytes: data.length,
      folder,
    };
    await this.cache.keep(blob, () => Readable.from([data]));
    return blob;
  }

  async putImage(...layers: Buffer[]): Promise<BlobReference> {
    const files = layers.map(async (one, at) => ({
      ...(await this.put(one)),
      path: `layers/00${at}`,
    }));
    return this.put(Buffer.from(writeFolder(await Promise.all(files))), true);
  }

  /** Returns the bytes on the wire. */
  async obtain(blob: BlobReference, ...earlier: BlobReference[]): Promise<number> {
    const before = this.received;
    await this.cache.obtain(blob, { earlier });
    expect(await this.cache.has(blob)).toBe(true);
    return this.received - before;
  }

  damage({ bytes, sha256 }: BlobReference, data: Buffer = text(bytes)): void {
    chmodSync(this.store.pathOf(sha256), 0o600);
    writeFileSync(this.store.pathOf(sha256), data);
  }
}

/** Compresses to a half. */
const text = (bytes: number) => Buffer.from(randomBytes(bytes / 2).toString('hex'));
const edit = (data: Buffer) =>
  Buffer.concat([data.subarray(0, 500), Buffer.from('a new line'), data.subarray(500)]);

function tar(files: readonly (readonly [string, Buffer])[], modifiedMs: number): Buffer {
  const common = { kind: 'file', mode: 0o644, uid: 0, gid: 0, target: '', modifiedMs } as const;
  const entries = files.flatMap(([path, data]) => [
    formatHeader({ ...common, path, bytes: data.length }),
    data,
    paddingOf(data.length),
  ]);
  return Buffer.concat([...entries, TAR_END]);
}

async function twoVersions() {
  const root = new Box();
  const site = new Box(root);
  const data = text(40_000);
  await site.put(data);
  return { root, site, data, old: await root.put(data), next: await root.put(edit(data)) };
}

test('a rebuilt image costs its changes, also after layers were merged and files renamed', async () => {
  const files = Array.from({ length: 1_000 }, (_, at) => [`app/${at}.js`, text(2_000)] as const);
  const library = randomBytes(100_000);
  const root = new Box();
  const layers = [tar(files, 1e12), tar([['lib/python3.11/libssl.so.3.0.9', library]], 1e12)];
  const old = await root.putImage(...layers);
  const next = await root.putImage(
    tar([['lib/python3.12/libssl.so.3.1', edit(library)], ...files.slice(1)], 2e12),
  );
  const site = new Box(root);
  expect(await site.obtain(old)).toBeLessThan(gzipSync(Buffer.concat(layers)).length);
  site.received = 0;
  let progress: number[] = [];
  const absent = { sha256: '0'.repeat(64), bytes: 1, folder: true };
  await site.cache.obtain(next, {
    earlier: [absent, old],
    onProgress: (...counts) => {
      progress = counts;
    },
  });
  expect(site.received).toBeLessThan(1_500);
  expect(progress).toEqual([site.received - next.bytes, site.received - next.bytes]);
});

test('times are restored exactly, even in blocks that only look like headers', () => {
  const data = randomBytes(5_000);
  for (let at = 257; at < data.length; at += 512) data.write('ustar', at);
  const copy = Buffer.from(data);
  restoreTimes(copy, extractTimes(copy));
  expect(copy.equals(data)).toBe(true);
});

test('a patch is computed once for all sites, and again if its cached copy is damaged', async () => {
  const { data, next, old, root } = await twoVersions();
  const update = async () => {
    const site = new Box(root);
    await site.put(data);
    expect(await site.obtain(next, old)).toBeLessThan(300);
  };
  await Promise.all([update(), update(), update()]);
  root.restart();
  await update();
  expect(root.store.patches).toBe(1);
  const cached = (await root.store.list()).find(({ draft }) => draft === CACHED_PATCH);
  writeFileSync(join(root.directory, `${cached?.hash}.part.patch`), Buffer.alloc(100));
  await update();
  expect(root.store.patches).toBe(2);
});

test('a transfer resumes at the byte after restarts and evictions on both sides', async () => {
  const root = new Box();
  const blob = await root.put(Buffer.concat([randomBytes(SEGMENT_BYTES), text(100_000)]));
  const whole = await new Box(root).obtain(blob);
  const site = new Box(root);
  for (const box of [root, site]) box.used.push(blob);
  for (site.cutAt of [1_000_000, whole - 30_000, whole - 10_000]) {
    await expect(site.obtain(blob)).rejects.toThrow('the link is down');
    for (const box of [root, site]) await box.restart(true).freeUpSpace(1);
    expect(await root.store.list()).toHaveLength(1);
  }
  site.cutAt = whole + 100;
  await site.obtain(blob);
  expect(await site.store.list()).toHaveLength(1);
});

test('a base is not evicted during the transfer', async () => {
  const { next, old, site } = await twoVersions();
  site.restart(true);
  site.used.push(old);
  site.onDelta = async (chunk) => {
    site.used.length = 0;
    await site.cache.freeUpSpace(1);
    return chunk;
  };
  expect(await site.obtain(next, old)).toBeLessThan(300);
  await site.cache.freeUpSpace(1);
  expect(await site.cache.has(old)).toBe(false);
});

test.each(['site', 'root'] as const)('a damaged base at the %s is dropped', async (name) => {
  const { data, next, old, ...boxes } = await twoVersions();
  boxes[name].damage(old, edit(data).subarray(0, old.bytes));
  expect(await boxes.site.obtain(next, old)).toBeLessThan(0.6 * next.bytes);
  expect(await boxes[name].cache.has(old)).toBe(false);
});

test('a base that the parent lacks is ignored', async () => {
  const { next, old, root, site } = await twoVersions();
  await root.store.remove(old.sha256);
  expect(await site.obtain(next, old)).toBeLessThan(0.6 * next.bytes);
});

test.each([
  [200_000, 40_000],
  [200_000, 0],
  [1_000, 100],
  [1_000, 2_000],
])('a site repairs a blob of %i bytes that now has %i before it sends it', async (before, now) => {
  const root = new Box();
  const site = new Box(root);
  const blob = await root.put(text(before));
  await site.obtain(blob);
  site.damage(blob, text(now));
  await new Box(site).obtain(blob);
  expect(await site.cache.verify(blob.sha256)).toBe(true);
});

test('a truncated file of a folder is fetched again', async () => {
  const root = new Box();
  const site = new Box(root);
  const folder = await root.putImage(text(1_000));
  await site.obtain(folder);
  const [file = expect.fail()] = await site.cache.filesOf(folder);
  site.damage({ ...file, folder: false }, text(100));
  await site.obtain(folder);
  expect(await site.cache.hasWrongSize(folder)).toBe(false);
});

test('after three damaged patches, the plain bytes are fetched', async () => {
  const { next, old, site } = await twoVersions();
  site.onDelta = async (chunk) => (chunk.length > 50 ? Buffer.from(chunk).fill(7, 40, 50) : chunk);
  expect(await site.obtain(next, old)).toBeGreaterThan(next.bytes);
  expect(await site.store.list()).toHaveLength(2);
});

test('deltas/bounded-patches: hostile recipes are refused', async () => {
  const { next, old, root } = await twoVersions();
  const apply = (fields: object) => {
    const packed = deflateRawSync(
      JSON.stringify({ checksum: '', steps: [9], dictionary: [], times: '', ...fields }),
    );
    return applyPatch(
      root.store,
      [old.sha256],
      Buffer.concat([encodeLength(packed.length), packed]),
      9,
    );
  };
  const range = ({ sha256 }: BlobReference, bytes: number) => ({
    hash: sha256.slice(0, 16),
    at: 0,
    bytes,
  });
  await expect(apply({ steps: [range(next, 9)] })).rejects.toThrow('unknown base');
  await expect(apply({ steps: [range(old, 9)] })).rejects.toThrow('wrong bytes');
  await expect(apply({ steps: [range(old, 10)] })).rejects.toThrow('wrong size');
  await expect(
    apply({ dictionary: [range(old, DICTIONARY_BYTES), range(old, 1)] }),
  ).rejects.toThrow('wrong size');
  await expect(apply({ times: '0'.repeat(SEGMENT_BYTES) })).rejects.toThrow('larger than');
});

test('deltas/fair-encoding: a child cannot have a blob encoded in ever new ways', async () => {
  const { next, root } = await twoVersions();
  const read = async (blob: BlobReference, bases: string[]) =>
    buffer(Readable.from(await root.cache.readDelta(blob, 0, { bases }, 'thief')));
  for (let round = 0; round < 8; round += 1) await read(next, [(await root.put(text(10))).sha256]);
  await expect(read({ ...next, bytes: next.bytes - 1 }, [])).rejects.toThrow('another size');
  expect(root.store.patches).toBe(artifactLimits.deltaBaseLists + 1);
});

test('a parent with a full disk still sends deltas, and a child with one fails cleanly', async () => {
  const { next, old, root, site } = await twoVersions();
  [root.store.free, site.store.free] = [0, 0];
  await expect(site.obtain(next, old)).rejects.toMatchObject({ code: 'disk_full' });
  site.store.free = 2 ** 40;
  expect(await site.obtain(next, old)).toBeLessThan(300);
  expect(root.store.patches).toBe(0);
});

test('a site passes incompressible bytes on while they arrive, and keeps the connection alive', async () => {
  const root = new Box();
  const blob = await root.put(randomBytes(2 * SEGMENT_BYTES));
  const site = new Box(root);
  let resume = () => {};
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  site.onDelta = async (chunk) =>
    site.received > 1.5 * SEGMENT_BYTES ? resumed.then(() => chunk) : chunk;
  const read = (from: number) => site.cache.readDelta(blob, from, { bases: [] }, 'node');
  expect((await readUpTo(await read(0), SEGMENT_BYTES)).length).toBe(SEGMENT_BYTES);
  const waiting = readUpTo(await read(SEGMENT_BYTES), 1);
  await new Promise(setImmediate);
  site.clock.advance(limits.blobIdleMs / 2);
  expect([...(await waiting)]).toEqual([RECORDS.wait]);
  expect(root.store.patches + site.store.patches).toBe(0);
  // An unfinished download would leave its files open.
  resume();
  await site.obtain(blob);
});
