import { expect, test } from 'vitest';
import { isPending } from './deadlines.ts';

const HOUR_MS = 3_600_000;

test('a deadline that a clock a year ahead has stored is over', () => {
  const untilMs = [0, 1, HOUR_MS, 365 * 24 * HOUR_MS];
  expect(untilMs.map((ms) => isPending(ms, 0, HOUR_MS))).toEqual([false, true, true, false]);
});
