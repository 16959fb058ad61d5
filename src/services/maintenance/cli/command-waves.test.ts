import { expect, test } from 'vitest';
import { rolloutPolicySchema } from '../../../core/model/rollouts/policy.ts';
import { divideTargets, runWaves, type SiteAttempt } from './command-waves.ts';

const HOUR = 3_600_000;
const DONE = { type: 'succeeded', ageMs: 0 } as const;

interface Fleet {
  readonly first?: object;
  readonly second?: object;
  readonly outcome?: (site: string, nowMs: number) => SiteAttempt | false;
  readonly unhealthy?: string;
  readonly targets?: string;
  readonly approved?: string[];
}

/** Runs the waves `a b` and `c d`. `done` has the hour at which each site has succeeded. */
async function run({
  approved = [],
  first,
  outcome,
  second,
  targets = 'abcd',
  unhealthy = '',
}: Fleet) {
  const waves = [
    { name: 'test', share: '50%', ...first },
    { name: 'rest', ...second },
  ];
  const labels = new Map([...'abcd'].map((site) => [site, {}]));
  const done: Record<string, number> = {};
  const lines: string[] = [];
  let nowMs = 0;
  const halt = await runWaves(
    {
      async attempt({ isHalted, record, sites }) {
        for (const site of sites) {
          if (isHalted()) return;
          const result = outcome?.(site, nowMs) || DONE;
          if (result.type === 'succeeded') done[site] = nowMs / HOUR;
          record(site, result);
        }
      },
      findSetbacks: async () => new Map([[unhealthy, 'failed']]),
      say: (line) => lines.push(line),
      nowMs: () => nowMs,
      async sleep(ms) {
        nowMs += ms;
      },
    },
    divideTargets(rolloutPolicySchema.parse({ waves }), labels, [...targets]),
    approved,
  );
  return { done, lines, reason: halt?.reason };
}

test('a wave waits for its windows and its soak time, and says so once', async () => {
  const hold = { reason: 'closed', untilMs: 5 * HOUR };
  const { done, lines } = await run({
    first: { soak: '2h' },
    outcome: (site, nowMs) => site === 'a' && nowMs < hold.untilMs && { type: 'pending', hold },
  });
  expect(done).toEqual({ a: 5, b: 0, c: 7, d: 7 });
  expect(lines.slice(1, -1)).toEqual([
    'a: closed\n  until 1970-01-01T05:00:00Z',
    'wave test: soaking until 1970-01-01T07:00:00Z',
  ]);
});

test('a second run waits only for the rest of the soak time', async () => {
  const { done } = await run({ first: { soak: '3h' }, outcome: () => ({ ...DONE, ageMs: HOUR }) });
  expect(done.c).toBe(2);
});

test('a failure halts at once, unless maxFailed allows it', async () => {
  const outcome: Fleet['outcome'] = (site) => site === 'a' && { type: 'failed' };
  const { done, reason } = await run({ outcome });
  expect([done, reason]).toEqual([{}, 'stopped after a failure at a']);
  expect((await run({ outcome, first: { maxFailed: '50%' } })).done).toEqual({ b: 0, c: 0, d: 0 });
});

test('a site that is unhealthy after the soak time has failed', async () => {
  const { done, reason } = await run({ first: { soak: '1h' }, unhealthy: 'b' });
  expect([done, reason]).toEqual([{ a: 0, b: 0 }, 'stopped after a failure at b']);
});

test('offline sites block a wave only until it has its minimum', async () => {
  const { done } = await run({
    outcome: (site, nowMs) => (site === 'a' || nowMs < HOUR) && { type: 'unavailable' },
  });
  expect(done).toEqual({ b: 1, c: 1, d: 1 });
});

test('a manual wave needs its approval', async () => {
  const second = { approval: 'manual' };
  const { done, reason } = await run({ second });
  expect([done, reason]).toEqual([{ a: 0, b: 0 }, 'wave rest needs approval']);
  expect((await run({ second, approved: ['rest'] })).done).toHaveProperty('d');
});

test('a wave that selects no site needs approval (waves/no-silent-skip)', async () => {
  const first = { sites: 'ring=tset' };
  const { done, reason } = await run({ first });
  expect([done, reason]).toEqual([{}, 'wave test selects no site that has ever connected']);
  expect((await run({ first, approved: ['test'] })).done).toHaveProperty('d');
});

test('a wave passes if its sites are no targets, or belong to an earlier wave', async () => {
  expect((await run({ targets: 'd' })).done).toEqual({ d: 0 });
  expect((await run({ first: { share: '100%' } })).reason).toBeUndefined();
});
