import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { discardFill, fillFolder } from './fill-folder.ts';
import { removeFolder } from './remove-folder.ts';

/** Only a removal that never uses the paths inside a tree can remove this one. */
const DEEP_TREE = 'name=$(printf "%0200d" 0); for n in {1..25}; do mkdir $name; cd -P $name; done';
let parent: string;
let folder: string;

beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), 'tendril-fill-'));
  chmodSync(parent, 0o711);
  folder = join(parent, 'data');
  mkdirSync(folder);
});
afterEach(() => removeFolder(parent));

it('keeps other users out of a draft, and leaves nothing behind after a failure', async () => {
  const write = async (draft: string) => {
    chmodSync(draft, 0o777);
    expect(spawnSync('mkdir', [join(draft, 'mine')], { uid: 65_534 }).status).toBe(1);
    execFileSync('bash', ['-c', DEEP_TREE], { cwd: draft });
    throw new Error('the copy failed');
  };
  await expect(fillFolder(folder, { mayBeMounted: false, write })).rejects.toThrow('copy failed');
  expect(readdirSync(parent)).toEqual(['data']);
});

it.each(['.filling', '.filled'])('discards whatever a service has put into %s', async (end) => {
  mkdirSync(folder + end);
  execFileSync('bash', ['-c', DEEP_TREE], { cwd: folder + end });
  await discardFill(folder);
  expect(readdirSync(parent)).toEqual(['data']);
});
