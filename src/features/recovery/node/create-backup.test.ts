import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { listBlobs } from './create-backup.ts';

test('a backup has the latest intact pushed images that fit, and names the others', async () => {
  const root = new TestOrchestrator();
  // The size of each image's own layer in MiB, the oldest first.
  const images = new Map(Object.entries({ small: 1, old: 600, new: 600, damaged: 1, pulled: 1 }));
  for (const name of images.keys()) {
    const contents = { sha256: name, bytes: 1, folder: true };
    const platforms = [{ architecture: 'amd64', contents }];
    const pushedWith = name === 'pulled' ? undefined : [];
    const image = { namespace: 'default', name, digest: name, platforms, pushedWith, signedBy: [] };
    root.request({ type: 'tagImage', image });
  }
  const fileOf = (path: string, mib = 0) => ({
    path,
    sha256: path,
    bytes: mib * 2 ** 20,
    executable: false,
  });
  const { missingImages, sizes } = await listBlobs(
    {
      state: root.core.state,
      blobs: {
        filesOf: async ({ sha256 }) => [
          fileOf('base', 1024),
          fileOf(`${sha256} layer`, images.get(sha256)),
        ],
        verify: async (sha256) => sha256 !== 'damaged layer',
        has: async () => true,
        obtain: async () => undefined,
        read: async () => Readable.from([]),
      },
    },
    2 * 1024 ** 3,
  );
  expect(missingImages).toEqual(['damaged', 'old']);
  expect([...sizes.keys()]).toEqual(['new', 'base', 'new layer', 'small', 'small layer']);
});
