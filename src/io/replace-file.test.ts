import { symlinkSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  draftName,
  replaceFile,
  replaceFileSync,
  replaceWith,
  replaceWithSync,
} from './replace-file.ts';

let folder: string;
let path: string;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-replace-'));
  path = join(folder, 'file');
  await writeFile(path, 'old');
});
afterEach(() => rm(folder, { recursive: true }));

describe.each([
  ['replaceFile', replaceFile],
  ['replaceFileSync', replaceFileSync],
])('%s', (_name, replace) => {
  test('leaves only the new file, readable by its owner alone', async () => {
    await replace(path, 'new');
    expect(await readdir(folder)).toEqual(['file']);
    expect(await readFile(path, 'utf8')).toBe('new');
    expect((await stat(path)).mode & 0o777).toBe(0o600);
  });

  test('removes a leftover draft without following it', async () => {
    await writeFile(join(folder, 'victim'), 'untouched');
    await symlink('victim', join(folder, draftName('file')));
    await replace(path, 'new');
    expect((await readdir(folder)).sort()).toEqual(['file', 'victim']);
    expect(await readFile(join(folder, 'victim'), 'utf8')).toBe('untouched');
  });

  test('in a shared folder, keeps a file that has the name of the fixed draft', async () => {
    await writeFile(join(folder, draftName('file')), 'theirs');
    await replace(path, 'new', { isSharedFolder: true });
    expect(await readFile(join(folder, draftName('file')), 'utf8')).toBe('theirs');
  });
});

test('a failed write keeps the old file and leaves no draft', async () => {
  const fail = (draft: string): never => {
    symlinkSync('nowhere', draft);
    throw new Error('disk full');
  };
  await expect(replaceWith(path, async (draft) => fail(draft))).rejects.toThrow('disk full');
  expect(await readdir(folder)).toEqual(['file']);
  expect(() => replaceWithSync(path, fail)).toThrow('disk full');
  expect(await readdir(folder)).toEqual(['file']);
  expect(await readFile(path, 'utf8')).toBe('old');
});
