import { expect, test } from 'vitest';
import { countFailures, type RestartPolicy, restartBackOffMs } from './restart.ts';

const pauses = (policy: RestartPolicy) =>
  [1, 2, 3, 4, 5, 6, 100].map((failures) => restartBackOffMs(failures, policy, { next: () => 0 }));

test('the first restart has no pause, then the pause doubles up to its limit', () => {
  expect(pauses({ backoff: 1_000, maxBackoff: 5_000, resetAfter: 0 })).toEqual([
    0, 1_000, 2_000, 4_000, 5_000, 5_000, 5_000,
  ]);
});

test('a minimum pause protects the node from any restart policy', () => {
  const none = { backoff: 0, maxBackoff: 0, resetAfter: 0 };
  expect(pauses(none)).toEqual([0, 100, 200, 400, 800, 1_000, 1_000]);
  expect([0, 10, 999, 1_000].map((ranMs) => countFailures(5, ranMs, none))).toEqual([6, 6, 6, 1]);
});
