import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { folderNameOf, ImageVolumes } from './image-volumes.ts';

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

const DATA = folderNameOf('/data');

test.each(['db-2', `db-1/${DATA}`, `db-1/${DATA}.filled`])(
  'docker/private-image-volumes: a link at %s is never mounted',
  async (link) => {
    const directory = await mkdtemp(join(tmpdir(), 'tendril-image-volumes-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    await mkdir(join(directory, 'db-1'));
    await symlink(directory, join(directory, link));
    const volumes = new ImageVolumes({
      clock: { nowMs: () => 0 },
      hasContainer: async () => false,
    });
    await expect(volumes.claim('db-2', directory, ['/data'])).rejects.toThrow('plain folders');
  },
);
