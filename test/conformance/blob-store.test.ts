import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { FileBlobStore } from '../../src/features/artifacts/node/blob-store/blob-store.ts';
import { MemoryBlobStore } from '../../src/sim/memory/blob-store.ts';
import { describeBlobStore } from './blob-store.ts';

describeBlobStore('memory', async () => {
  const store = new MemoryBlobStore(systemClock);
  return { store: () => store, remove: async () => undefined };
});

describeBlobStore('files', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-blobs-'));
  return {
    store: () => new FileBlobStore(join(directory, 'blobs')),
    remove: () => rm(directory, { recursive: true }),
  };
});

test('a draft resumes before the zeros that a power cut has left at its end', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-blobs-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const append = async (store: FileBlobStore, bytes: Buffer) => {
    const draft = await store.draft('a'.repeat(64), 'own');
    const found = draft.bytes;
    await draft.write(bytes).finally(() => draft.close());
    return found;
  };
  const store = new FileBlobStore(directory);
  await append(store, Buffer.concat([Buffer.alloc(100_000), Buffer.from('end'), Buffer.alloc(9)]));
  // An upload opens its draft for each piece, and its zeros are real.
  expect(await append(store, Buffer.alloc(1_000))).toBe(100_012);
  expect(await append(new FileBlobStore(directory), Buffer.alloc(0))).toBe(100_003);
});
