/**
 * Raft cores that each break one rule. Some seed has to find each of them, with the invariant that
 * it breaks.
 */
import { transform } from 'esbuild';
import { expect, it } from 'vitest';
import type { RaftRun, RunName } from '../../src/core/raft/testing/runs.ts';
import { brokenSource, firstFound, loadBroken, seedsUpTo } from '../sim/broken-program.ts';
import { BROKEN_RAFTS } from '../sim/broken-rafts.ts';

/** Most are found within half of these. */
const SEEDS = 1_700;

it.each(Object.entries(BROKEN_RAFTS))('a Raft that %s is found', async (_, broken) => {
  const { runs } = await loadBroken<{ runs: Readonly<Record<RunName, RaftRun>> }>(
    'src/core/raft/testing/runs.ts',
    broken,
  );
  const found = await firstFound(seedsUpTo(SEEDS, broken.seed), runs[broken.run], broken.caught);
  expect(found, `${broken.rule}; no seed of ${broken.run} finds it`).not.toBe(null);
});

it('each fault names code that occurs exactly once, and puts code in its place that compiles', async () => {
  for (const broken of Object.values(BROKEN_RAFTS))
    await transform(brokenSource(broken), { loader: 'ts' });
  const missing = { file: 'src/core/raft/raft.ts', find: 'no such code', replace: '' };
  expect(() => brokenSource(missing)).toThrow('has 0 places to break');
});
