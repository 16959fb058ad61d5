/**
 * paths/recheck-as-root: the node refuses bad paths itself, whatever its parent or its stored state
 * says.
 */
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { linkInWorkFolder, writeInstanceFiles } from './instance-files.ts';
import { readWrittenFile } from './written-files.ts';

let own: string;
let work: string;

beforeEach(async () => {
  own = await mkdtemp(join(tmpdir(), 'tendril-paths-'));
  work = join(own, 'work');
  await mkdir(join(work, 'a\n'), { recursive: true });
});
afterEach(() => rm(own, { recursive: true }));

const OUTSIDE = ['../outside', 'a\n/../../outside', './/../outside'];

test.each(OUTSIDE)('writes no file and no link at %j', async (path) => {
  const file = { path, text: 'x', onChange: 'restart' } as const;
  expect(() => writeInstanceFiles(work, [file], null)).toThrow('a path without');
  expect(() => linkInWorkFolder(work, path, '/etc', null)).toThrow('a path without');
  expect(await readdir(own)).toEqual(['work']);
});

test.each(OUTSIDE)('reads no output of a task at %j', async (path) => {
  await writeFile(join(own, 'outside'), 'secret');
  await expect(text(readWrittenFile({ folders: { own, work } }, path))).rejects.toThrow(
    'a path without',
  );
});
