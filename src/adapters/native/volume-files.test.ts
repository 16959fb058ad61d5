import {
  chmod,
  chown,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { draftPathOf } from '../../ports/volume-folders.ts';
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

test.each(['folder', 'file'])('a link above a host %s gets no new folders', async (type) => {
  const [target, path] = [join(directory, 'target'), join(directory, 'link/inner/data')];
  await mkdir(target);
  await symlink(target, join(directory, 'link'));
  const draft = join(directory, '.drafts/db/data', draftPathOf(path));
  await mkdir(type === 'folder' ? draft : dirname(draft), { recursive: true });
  if (type === 'file') await writeFile(draft, 'new');
  const withHostPath = { ...plan, hostFolders: [path] };
  const commit = commitReplacement(directory, join(directory, '.committed/db'), withHostPath);
  await expect(commit).rejects.toThrow('behind a symbolic link');
  expect(await readdir(target)).toEqual([]);
});

test("docker/private-image-volumes: an archive's owner and mode apply only to the data", async () => {
  const paths = ['db/image-volumes', 'db/image-volumes/db-1', 'db/image-volumes/db-1/data'];
  for (const path of paths.map((one) => join(directory, '.drafts/db/data/volumes', one))) {
    await mkdir(path);
    await chown(path, 1000, 1000);
    await chmod(path, 0o777);
  }
  const volumes = paths.slice(0, 1);
  await commitReplacement(directory, join(directory, '.committed/db'), { ...plan, volumes });
  await readAfterRestart();
  const found = await Promise.all(paths.map((path) => stat(join(directory, path))));
  const access = found.map(({ mode, uid }) => `${uid} ${(mode & 0o777).toString(8)}`);
  expect(access).toEqual(['0 700', '0 700', '1000 777']);
});
