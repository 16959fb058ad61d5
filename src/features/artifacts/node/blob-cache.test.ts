import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { type BlobReference, writeFolder } from '../../../core/model/spec/artifact.ts';
import { MemoryBlobStore } from '../../../sim/memory/blob-store.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import type { artifactLimits } from '../core/limits.ts';
import { BlobCache, type BlobSource } from './blob-cache.ts';
import { FileUploadJournal } from './blob-store/upload-journal.ts';

const ADMIN = { name: 'admin', maySkip: true };
const ANN = { name: 'ann', maySkip: false };
const EVE = { name: 'eve', maySkip: false };

let clock: VirtualClock;
beforeEach(() => {
  clock = new VirtualClock();
});

function blobOf(text: string, folder = false): BlobReference {
  const sha256 = createHash('sha256').update(text).digest('hex');
  return { sha256, bytes: text.length, folder };
}

/** Has these texts, sends a character at a time, and breaks after so many. */
function machineWith(texts: readonly string[], breaksAfter = Number.POSITIVE_INFINITY) {
  const reads: number[] = [];
  const source: BlobSource = {
    read: async ({ sha256 }, from) => {
      const text = texts.find((one) => blobOf(one).sha256 === sha256);
      if (text === undefined) throw new CodedError('artifact_missing', sha256);
      reads.push(from);
      return (async function* () {
        for (const [sent, character] of [...text.slice(from)].entries()) {
          if (sent >= breaksAfter) throw new CodedError('unreachable', 'the link broke');
          yield Buffer.from(character);
        }
      })();
    },
  };
  return { source, reads };
}

function cacheWith(
  sources: readonly BlobSource[],
  used: readonly BlobReference[] = [],
  space: Partial<Record<keyof typeof artifactLimits | 'blockBytes', number>> = {},
) {
  const store = new MemoryBlobStore(clock, 1_000);
  const own = {
    blobCacheBytes: 1_000,
    blobKeptMs: 0,
    diskReserveBytes: 0,
    blockBytes: 1,
    ...space,
  };
  const cache = new BlobCache({ clock, store, sources: () => sources, used: () => used }, own);
  return { store, cache };
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  let text = '';
  for await (const chunk of chunks) text += Buffer.from(chunk).toString();
  return text;
}

test('takes a blob in pieces, and says where to continue', async () => {
  const { cache } = cacheWith([]);
  const blob = blobOf('one two');
  const piece = (text: string) => Buffer.from(text);
  expect(await cache.receive(blob, 0, piece('one '), ADMIN)).toBe(4);
  expect(await cache.receive(blob, 0, piece('one '), ADMIN)).toBe(4);
  expect(await cache.receive(blob, 6, piece('o'), ADMIN)).toBe(4);
  await expect(cache.receive(blob, 4, piece('twoo'), ADMIN)).rejects.toThrow('longer');
  expect(await cache.has(blob)).toBe(false);
  expect(await cache.receive(blob, 4, piece('two'), ADMIN)).toBe(7);
  expect(await cache.has(blob)).toBe(true);
  expect(await cache.receive(blob, 0, piece('one '), ADMIN)).toBe(7);
});

test('continues a transfer that breaks again and again, and asks the next machine', async () => {
  const broken = machineWith(['one two'], 3);
  const { cache } = cacheWith([machineWith([]).source, broken.source]);
  await cache.obtain(blobOf('one two'));
  expect(broken.reads).toEqual([0, 3, 6]);
  expect(await textOf(await cache.read(blobOf('one two'), 4))).toBe('two');
});

test('says why a blob cannot be fetched', async () => {
  const { cache, store } = cacheWith([machineWith(['one'], 0).source]);
  await expect(cache.obtain(blobOf('one'))).rejects.toThrow('the link broke');
  await expect(cache.obtain(blobOf('two'))).rejects.toMatchObject({ code: 'artifact_missing' });
  expect(await store.list()).toEqual([]);
  const { cache: alone } = cacheWith([]);
  await expect(alone.read(blobOf('one'), 0)).rejects.toMatchObject({ code: 'artifact_missing' });
});

test('refuses bytes that do not have the hash', async () => {
  const liar: BlobSource = {
    read: async () =>
      (async function* () {
        yield Buffer.from('two');
      })(),
  };
  const { cache, store } = cacheWith([liar]);
  await expect(cache.obtain(blobOf('one'))).rejects.toMatchObject({ code: 'artifact_damaged' });
  expect(await store.list()).toEqual([]);
});

test('fetches once for several readers, and passes bytes on while they arrive', async () => {
  let arrive = () => {};
  const arrival = new Promise<void>((resolve) => {
    arrive = resolve;
  });
  let reads = 0;
  const slow: BlobSource = {
    read: async () => {
      reads += 1;
      return (async function* () {
        yield Buffer.from('one ');
        await arrival;
        yield Buffer.from('two');
      })();
    },
  };
  const { cache } = cacheWith([slow]);
  const blob = blobOf('one two');
  const [first, second] = await Promise.all([cache.read(blob, 0), cache.read(blob, 2)]);
  const chunks = first[Symbol.asyncIterator]();
  expect(Buffer.from((await chunks.next()).value ?? []).toString()).toBe('one ');
  arrive();
  expect(Buffer.from((await chunks.next()).value ?? []).toString()).toBe('two');
  expect(await textOf(second)).toBe('e two');
  expect(reads).toBe(1);
});

test('fetches a folder with its files, and keeps them while it is used (artifacts/keep-used-blobs)', async () => {
  const files = ['a', 'b', 'c'].map((path) => ({ path, ...blobOf(path) }));
  const folder = blobOf(writeFolder(files), true);
  const texts = [writeFolder(files), 'a', 'b', 'c', 'unused', 'new'];
  const { cache, store } = cacheWith([machineWith(texts).source], [folder], { blobCacheBytes: 0 });
  await cache.obtain(folder);
  expect(await cache.has(folder)).toBe(true);
  await cache.obtain(blobOf('unused'));
  await cache.obtain(blobOf('new'));
  const kept = (await store.list()).map(({ hash }) => hash).sort();
  expect(kept).toEqual([folder, ...files, blobOf('new')].map(({ sha256 }) => sha256).sort());
});

test('says that the disk is full', async () => {
  const { cache } = cacheWith([machineWith(['one']).source], [], { diskReserveBytes: 998 });
  await expect(cache.obtain(blobOf('one'))).rejects.toMatchObject({ code: 'disk_full' });
});

test('counts what other transfers still need, and checks again before it continues', async () => {
  const [first, second, small] = ['first!', 'second', 'small'];
  const { cache, store } = cacheWith(
    [machineWith([first, second, small]).source],
    [blobOf(small)],
    {
      diskReserveBytes: 990,
    },
  );
  const both = await Promise.allSettled([
    cache.obtain(blobOf(first)),
    cache.obtain(blobOf(second)),
  ]);
  expect(both.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  for (const { hash } of await store.list()) await store.remove(hash);

  expect(await cache.receive(blobOf(first), 0, Buffer.from('fir'), ADMIN)).toBe(3);
  await cache.obtain(blobOf(small));
  const next = cache.receive(blobOf(first), 3, Buffer.from('st!'), ADMIN);
  await expect(next).rejects.toMatchObject({ code: 'disk_full' });
});

test('gives up if nothing arrives', async () => {
  const silent: BlobSource = { read: () => new Promise(() => {}) };
  const { cache } = cacheWith([silent]);
  const reading = cache.read(blobOf('one'), 0);
  const failure = expect(reading).rejects.toThrow('download stalled');
  await new Promise(setImmediate);
  clock.advance(limits.blobIdleMs);
  await failure;
});

test('a reference with too few or too many bytes is noticed, also in the list of a folder', async () => {
  const file = blobOf('abc');
  const list = writeFolder([{ path: 'a', sha256: file.sha256, bytes: 1 }]);
  const { cache } = cacheWith([machineWith(['abc', list]).source]);
  for (const blob of [file, blobOf(list)]) await cache.obtain(blob);
  const blobs = [file, { ...file, bytes: 1 }, { ...file, bytes: 4 }, blobOf(list, true)];
  const answers = await Promise.all(blobs.map((blob) => cache.hasWrongSize(blob)));
  expect(answers).toEqual([false, true, true, true]);
});

test('artifacts/draft-per-sender: false bytes of one sender spoil neither an upload nor a fetch', async () => {
  const { cache } = cacheWith([machineWith(['fetched']).source]);
  for (const blob of [blobOf('sent'), blobOf(''), blobOf('fetched')])
    for (const bytes of [blob.bytes, 50])
      if (bytes > 0) await cache.receive({ ...blob, bytes }, 0, Buffer.from('xx'), EVE);
  expect(await cache.receive(blobOf('sent'), 0, Buffer.from('sent'), ANN)).toBe(4);
  expect(await cache.receive(blobOf(''), 0, Buffer.alloc(0), ADMIN)).toBe(0);
  expect(await cache.has(blobOf(''))).toBe(true);
  expect(await textOf(await cache.read(blobOf('fetched'), 0))).toBe('fetched');
});

test('artifacts/draft-per-sender: a fetch with a false size does not fail one with the right size', async () => {
  const { cache } = cacheWith([machineWith(['one two']).source]);
  const blob = blobOf('one two');
  const fetches = [{ ...blob, bytes: 3 }, { ...blob, bytes: 30 }, blob].map((one) =>
    cache.obtain(one),
  );
  expect((await Promise.allSettled(fetches)).at(-1)?.status).toBe('fulfilled');
});

test('artifacts/draft-per-sender: a sender gets the same responses whether or not the blob is stored', async () => {
  const responsesFor = async (stored: string) => {
    const { cache } = cacheWith([]);
    await cache.receive(blobOf(stored), 0, Buffer.from(stored), ANN);
    const responses: unknown[] = [];
    for (const [bytes, from, piece] of [
      [5_000, 0, 'p'],
      [6, 0, ''],
      [2, 0, 'pin'],
      [0, 0, ''],
      [6, 0, 'xxxxxx'],
      [6, 0, 'pin'],
      [6, 3, '=37'],
    ] as const) {
      const received = cache.receive({ ...blobOf('pin=37'), bytes }, from, Buffer.from(piece), EVE);
      responses.push(await received.catch(String));
    }
    return responses;
  };
  const responses = await responsesFor('pin=37');
  expect(responses).toEqual(await responsesFor('pin=36'));
  expect(responses.slice(-2)).toEqual([3, 6]);
});

test('stops reading a list of files at its claimed size', async () => {
  const list = writeFolder([{ path: 'a', ...blobOf('a') }]);
  const { cache } = cacheWith([]);
  await cache.receive(blobOf(list), 0, Buffer.from(list), ANN);
  await expect(cache.filesOf({ ...blobOf(list, true), bytes: 1 })).rejects.toThrow('more than 1');
});

test('artifacts/keep-used-blobs: keeps the files of a folder whose list is also used as a file, or is invalid', async () => {
  const list = writeFolder([{ path: 'a', ...blobOf('a') }]);
  const used = [blobOf(list), blobOf(list, true), blobOf('junk', true)];
  const { source } = machineWith([list, 'a', 'junk', 'new']);
  const { cache } = cacheWith([source], used, { blobCacheBytes: 0 });
  for (const blob of [blobOf(list, true), blobOf('junk'), blobOf('new')]) await cache.obtain(blob);
  expect(await cache.has(blobOf('a'))).toBe(true);
});

test('counts a block for each unused blob, however small', async () => {
  const texts = ['a', 'b', 'c', 'd'];
  const space = { blobCacheBytes: 200, blockBytes: 100 };
  const { cache, store } = cacheWith([machineWith(texts).source], [], space);
  for (const text of texts) await cache.obtain(blobOf(text));
  expect(await store.list()).toHaveLength(3);
});

test('evicts a blob that was stored while the clock was years ahead, but not early', async () => {
  const store = new MemoryBlobStore(new VirtualClock(Date.UTC(2040, 0)), 10);
  const own = { blobCacheBytes: 10, blobKeptMs: 5_000, diskReserveBytes: 0, blockBytes: 1 };
  const cache = new BlobCache({ clock, store, sources: () => [], used: () => [] }, own);
  const upload = (text: string) => cache.receive(blobOf(text), 0, Buffer.from(text), ADMIN);
  await upload('the old');
  await expect(upload('the new')).rejects.toMatchObject({ code: 'disk_full' });
  clock.advance(5_000);
  expect(await upload('the new')).toBe(7);
});

test('keeps no draft for a size that a child has invented', async () => {
  const blob = blobOf('one two');
  const root = cacheWith([machineWith(['one two']).source]).cache;
  await root.obtain(blob);
  const site = cacheWith([root]);
  for (const bytes of [6, 8])
    await expect(site.cache.obtain({ ...blob, bytes })).rejects.toThrow('another size');
  expect(await site.store.list()).toEqual([]);
});

test('a superseded download yields at once, but an upload does not, even after a restart', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-uploads-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const store = new MemoryBlobStore(clock, 12);
  const { source } = machineWith(['v1.', 'v2.', 'v3.', 'v4.', 'copy']);
  const used = [blobOf('v2.')];
  const boot = () => {
    const journal = new FileUploadJournal(join(folder, 'uploads'));
    const own = { blobCacheBytes: 12, blobKeptMs: 5_000, diskReserveBytes: 0, blockBytes: 1 };
    return new BlobCache({ clock, store, journal, sources: () => [source], used: () => used }, own);
  };
  const before = boot();
  await before.receive(blobOf('up'), 0, Buffer.from('u'), ADMIN);
  await before.obtain(blobOf('copy'), { isUpload: true });
  for (const text of ['v1.', 'v2.']) await before.obtain(blobOf(text));
  const cache = boot();
  await cache.obtain(blobOf('v3.'));
  expect(await cache.has(blobOf('v1.'))).toBe(false);
  used.push(blobOf('v3.'));
  await expect(cache.obtain(blobOf('v4.'))).rejects.toMatchObject({ code: 'disk_full' });
  expect(await cache.receive(blobOf('up'), 1, Buffer.from('p'), ADMIN)).toBe(2);
});

test('unpacked images make way before any blob, and only on a full disk', async () => {
  const store = new MemoryBlobStore(clock, 10);
  const { source } = machineWith(['v1.', 'v2.']);
  const unpacked = await store.draft('layer', 'unpacked');
  await unpacked.write(Buffer.alloc(5));
  const removeUnpacked = () => store.remove('layer', 'unpacked');
  const cache = new BlobCache(
    { clock, store, removeUnpacked, sources: () => [source], used: () => [] },
    { blobCacheBytes: 10, blobKeptMs: 5_000, diskReserveBytes: 0, blockBytes: 1 },
  );
  await cache.obtain(blobOf('v1.'));
  expect(await store.freeBytes()).toBe(2);
  await cache.obtain(blobOf('v2.'));
  expect([await cache.has(blobOf('v1.')), await store.freeBytes()]).toEqual([true, 4]);
});
