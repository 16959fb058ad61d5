import { expect, test } from 'vitest';
import { WaitLimit } from '../../../cli/wait-limit.ts';
import type { RolloutSiteView, RolloutView } from '../../../core/model/rollouts/view-schema.ts';
import { describeSiteProgress, findRolloutDelay } from './rollout-progress.ts';

const HOUR_MS = 3_600_000;
const CLOSED = { state: 'staged', hold: 'window', untilMs: 5 * HOUR_MS, reason: 'closed' } as const;

function rolloutOf(...given: Partial<RolloutSiteView>[]): RolloutView {
  const sites = given.map(
    (one, at): RolloutSiteView => ({
      name: `s${at}`,
      state: 'active',
      version: 1,
      reason: '',
      ...one,
    }),
  );
  return {
    kind: 'Service',
    name: 'till',
    version: 2,
    state: 'progressing',
    reason: '',
    startedAtMs: 0,
    waves: [{ name: 'all', state: 'released', sites }],
  };
}

test('the earliest window is the delay, unless the version ignores windows', () => {
  const view = rolloutOf(CLOSED, { ...CLOSED, untilMs: HOUR_MS }, { state: 'offline' });
  expect(findRolloutDelay(view, 0)?.reason).toBe('the maintenance window of s1 opens in 60m');
  expect(findRolloutDelay({ ...view, isUrgent: true }, 0)).toBeUndefined();
});

test.each([{ state: 'staging' }, { state: 'updating' }, { hold: 'lock' }] as const)(
  'there is no delay while a site is busy: %j',
  (busy) => {
    expect(findRolloutDelay(rolloutOf(CLOSED, { ...CLOSED, ...busy }), 0)).toBeUndefined();
  },
);

test('a pause that holds no site is no delay', () => {
  expect(findRolloutDelay({ ...rolloutOf({}), state: 'paused' }, 0)).toBeUndefined();
});

test('a download comes first, and pinned sites do not count', () => {
  const reason = 'downloading image: 20Mi of 80Mi';
  const view = rolloutOf({}, {}, CLOSED, { state: 'staging', reason }, { state: 'pinned' });
  expect(describeSiteProgress(view, 0)).toMatchObject({
    outline: `till 2/4 sites, s3: ${reason}`,
    ratio: (2 + 1 / 2 + 1 / 8) / 4,
  });
});

test('a short delay extends the wait, and a long one needs --timeout', () => {
  const limit = new WaitLimit(undefined, 0);
  expect([HOUR_MS, 60_000].map((ms) => limit.allowDelay(ms, 500_000))).toEqual([false, true]);
  expect(limit.remainingMs(500_000)).toBe(60_000);
  expect(new WaitLimit(2 * HOUR_MS, 0).allowDelay(HOUR_MS, 0)).toBe(true);
});
