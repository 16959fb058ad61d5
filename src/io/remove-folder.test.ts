import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { until } from '../../test/rig/until.ts';
import { removeFolder } from './remove-folder.ts';

const OTHER_UID = 65_534;
let base: string;
let folder: string;

beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), 'tendril-remove-'));
  folder = join(base, 'a-1');
  mkdirSync(folder);
});
afterEach(() => rmSync(base, { recursive: true }));

function make(script: string): void {
  execFileSync('/bin/bash', ['-c', script], { cwd: folder });
}

it('removes folders deeper than the longest path', async () => {
  make(
    'name=$(printf "%0200d" 0); for level in {1..50}; do mkdir $name; cd -P ./$name; touch file; done',
  );
  await removeFolder(folder);
  expect(existsSync(folder)).toBe(false);
});

it('removes names that are not text, and links without their targets', async () => {
  writeFileSync(join(base, 'precious'), '');
  make(
    `mkdir -p $'\\xff/\\xfe' empty; touch $'\\xff/\\xfe/\\xfd'; ln -s ${base} folder; ln -s ${base}/precious file`,
  );
  await removeFolder(folder);
  expect([existsSync(folder), existsSync(join(base, 'precious'))]).toEqual([false, true]);
});

it.each([
  [
    'read-only folders',
    `mkdir -p work/cache/empty; touch work/cache/file; chown -R ${OTHER_UID} .; chmod 555 work/cache/empty work/cache work`,
  ],
  ["another user's empty folder", 'chmod 700 .'],
  ["another user's empty subfolder", `mkdir -m 700 data; chown ${OTHER_UID} .`],
])('removes %s, also when tendril is not root', async (_, script) => {
  make(script);
  chownSync(base, OTHER_UID, -1);
  process.seteuid?.(OTHER_UID);
  try {
    await removeFolder(folder);
  } finally {
    process.seteuid?.(0);
  }
  expect(existsSync(folder)).toBe(false);
});

it('ends although a process keeps refilling a folder that it has open', async () => {
  make(`mkdir -m 777 work; chown ${OTHER_UID} work`);
  const script = 'while :; do for name in {1..1500}; do : >$name || exit; done; echo; done';
  const writer = spawn('/bin/bash', ['-c', script], { cwd: join(folder, 'work'), uid: OTHER_UID });
  onTestFinished(() => void writer.kill());
  await once(writer.stdout, 'data');
  await removeFolder(folder);
  expect(existsSync(folder)).toBe(false);
});

it('keeps only a few names in memory, however many files there are', async () => {
  make(
    'name=$(printf "%0250d" 0); mkdir files folders; touch files/"$name"{1..5000}; mkdir folders/{1..1000}',
  );
  setFlagsFromString('--expose-gc');
  const collectGarbage: () => void = runInNewContext('gc');
  const usedBytes = () => {
    collectGarbage();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  };
  const beforeBytes = usedBytes();
  let mostBytes = 0;
  let isOver = false;
  const removal = removeFolder(folder).finally(() => {
    isOver = true;
  });
  // Each look takes as long as a collection of all garbage, so there must be time between them.
  await until(
    'the folder is removed',
    () => {
      mostBytes = Math.max(mostBytes, usedBytes());
      return isOver;
    },
    120_000,
  );
  await removal;
  expect(mostBytes - beforeBytes).toBeLessThan(1_000_000);
});
