import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { copyRange } from './file-ranges.ts';

const MIB = 1024 * 1024;

it('stops at its limit in a file that the instance has enlarged sparsely', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-ranges-'));
  const source = await open(join(folder, 'output'), 'w+');
  const target = await open(join(folder, 'older'), 'w');
  onTestFinished(async () => {
    await Promise.all([source.close(), target.close()]);
    await rm(folder, { recursive: true });
  });
  await source.truncate(64 * MIB);
  expect(await copyRange(source, target, 10, MIB)).toBe(10 + MIB);
  expect((await target.stat()).size).toBe(MIB);
});
