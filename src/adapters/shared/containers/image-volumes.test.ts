import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ImageVolumes } from './image-volumes.ts';

test('docker/inherit-released-folder: a new instance gets the data that was released last, also if the clock went back', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-image-volumes-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  let nowMs = Date.UTC(2026, 0);
  const volumes = new ImageVolumes({
    clock: { nowMs: () => nowMs },
    hasContainer: async () => false,
  });
  const claim = async (id: string) =>
    join((await volumes.claim(id, directory, ['/data'])).folder, 'owner');
  for (const id of ['db-1', 'db-2']) await writeFile(await claim(id), id);

  await volumes.release('db-2');
  nowMs = 60_000;
  await volumes.release('db-1');
  expect(await readFile(await claim('db-3'), 'utf8')).toBe('db-1');
});
