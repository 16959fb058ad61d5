import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { FileBlobStore } from '../../src/features/artifacts/node/blob-store/blob-store.ts';
import { MemoryBlobStore } from '../../src/features/artifacts/node/blob-store/memory-blob-store.ts';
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
