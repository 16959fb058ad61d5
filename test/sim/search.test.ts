/** `npm run sim`, with simulations that only let time pass. */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { type Simulation, search } from './search.ts';
import { parseSearch } from './search-arguments.ts';
import { runSeed } from './simulations.ts';

const RANDOM_SEED = 101;

async function sim(words: string) {
  let nowMs = 0;
  const lines: string[] = [];
  const taking = (ms: number): Simulation => ({
    description: '',
    async run(seed, print, variant) {
      nowMs += ms;
      print?.(`event of ${seed}`);
      if (seed === 7 && variant === 'on-demand') throw new Error('a defect');
      return seed === 13 ? { nowMs } : {};
    },
  });
  const variants = { option: 'mode', values: ['standing', 'on-demand'] };
  const known = {
    deployments: taking(1_000),
    shops: taking(10_000),
    group: { ...taking(1_000), variants },
  };
  const init = must(parseSearch(words.split(' '), known, RANDOM_SEED), 'a search');
  const hasPassed = await search({ elapsedMs: () => nowMs, log: (one) => lines.push(one) }, init);
  return { hasPassed, lines, nowMs };
}

test('simulations share the budget equally, and variants share that of their simulation', async () => {
  const { hasPassed, lines, nowMs } = await sim('all --minutes 1');
  expect([hasPassed, nowMs, lines[0]]).toEqual([true, 60_000, `first seed: ${RANDOM_SEED}`]);
  expect(lines.slice(-4)).toEqual([
    'deployments: 20 seeds, 0 failed, 1000 ms each',
    'shops: 2 seeds, 0 failed, 10000 ms each',
    'group --mode standing: 10 seeds, 0 failed, 1000 ms each',
    'group --mode on-demand: 10 seeds, 0 failed, 1000 ms each',
  ]);
});

test('no seed begins after the budget, and the report shows what did not run', async () => {
  const { lines, nowMs } = await sim('shops group --minutes 0.1');
  expect([nowMs, lines.at(-1)]).toEqual([10_000, 'group --mode on-demand: 0 seeds, 0 failed']);
});

test('a failure ends only its own series, and its command replays it with the trace', async () => {
  const { hasPassed, lines } = await sim('group --seed 5 --seeds 4');
  expect(hasPassed).toBe(false);
  expect(lines.slice(-3)).toEqual([
    'group --mode standing: 4 seeds, 0 failed, 1000 ms each',
    'group --mode on-demand: 3 seeds, 1 failed, 1000 ms each',
    'FAILED: npm run sim -- group --mode on-demand --seed 7',
  ]);
  const replay = await sim(must(lines.at(-1)?.split(' -- ')[1], 'the arguments'));
  expect(replay).toMatchObject({ hasPassed: false, nowMs: 1_000 });
  expect(replay.lines.join('\n')).toContain('event of 7\nError: a defect');
});

test('--keep-going continues after a failure', async () => {
  const { lines } = await sim('group --mode on-demand --seed 5 --seeds 4 --keep-going');
  expect(lines).toContain('group --mode on-demand: 4 seeds, 1 failed, 1000 ms each');
});

test('--twice finds a seed whose result changes', async () => {
  const { lines } = await sim('--seed 12 --seeds 3 --twice');
  expect(lines.at(-1)).toBe('FAILED: npm run sim -- deployments --seed 13');
});

test('a failure in a test names the replay command', async () => {
  await expect(runSeed('raft-core', 3, 'typo')).rejects.toThrow(
    'npm run sim -- raft-core --run typo --seed 3 fails',
  );
});

test.each([
  ['shop', 'There is no simulation "shop".'],
  ['--minutes 0.0', '--minutes must be a number above 0, not "0.0".'],
  ['--minutes 10m', '--minutes must be a number above 0'],
  ['--seeds 1-300', '--seeds must be a whole number above 0'],
  ['--seeds 0', '--seeds must be a whole number above 0'],
  ['--seed 1.5', '--seed must be a whole number'],
  ['group --mode lazy', '--mode must be one of standing, on-demand, not "lazy".'],
  ['shops --mode standing', 'None of these simulations has --mode.'],
  ['--hours 1', "Unknown option '--hours'"],
])('refuses %s', async (words, message) => {
  await expect(sim(words)).rejects.toThrow(message);
});
