import { mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DraftedVolumeFiles } from './volume-files.ts';
import { commitReplacement } from './volume-replacements.ts';

const plan = { application: 'db', volumes: ['db/a', 'db/b'], hostFolders: [] };
let directory: string;

async function fill(folder: string, text: string): Promise<void> {
  for (const volume of plan.volumes) {
    await mkdir(join(directory, folder, volume), { recursive: true });
    await writeFile(join(directory, folder, volume, 'file'), text);
  }
}

async function readAfterRestart(): Promise<string[]> {
  await new DraftedVolumeFiles(directory, async () => undefined).resume();
  return Promise.all(plan.volumes.map((one) => readFile(join(directory, one, 'file'), 'utf8')));
}

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tendril-volumes-'));
  await fill('.', 'old');
  await fill('.drafts/db/data/volumes', 'new');
});

afterEach(() => rm(directory, { recursive: true }));

test.each([0, 1, 2, 3, 4])(
  'volumes/replace-all-or-nothing: a crash after %i renames',
  async (count) => {
    const committed = join(directory, '.committed/db');
    await commitReplacement(directory, committed, plan);
    const renames = plan.volumes.flatMap((volume, at) => [
      () => rename(join(directory, volume), join(committed, `replaced-${at}`)),
      () => rename(join(committed, 'data/volumes', volume), join(directory, volume)),
    ]);
    for (const step of renames.slice(0, count)) await step();
    expect(await readAfterRestart()).toEqual(['new', 'new']);
  },
);

test.each(['db/c', 'db/image-volumes'])(
  'a link in the draft of %s changes nothing',
  async (volume) => {
    const draft = join(directory, '.drafts/db/data/volumes/db');
    await mkdir(join(draft, 'image-volumes/db-1'), { recursive: true });
    for (const path of ['c', 'image-volumes/db-1/data'])
      await symlink(directory, join(draft, path));
    const hostile = { ...plan, volumes: [...plan.volumes, volume] };
    const commit = commitReplacement(directory, join(directory, '.committed/db'), hostile);
    await expect(commit).rejects.toThrow('no plain folder');
    expect(await readAfterRestart()).toEqual(['old', 'old']);
  },
);
