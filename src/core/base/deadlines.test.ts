import { expect, test } from 'vitest';
import { ClockProbation, isPending } from './deadlines.ts';

const HOUR_MS = 3_600_000;

test('a deadline that a clock a year ahead has stored is over', () => {
  const untilMs = [0, 1, HOUR_MS, 365 * 24 * HOUR_MS];
  expect(untilMs.map((ms) => isPending(ms, 0, HOUR_MS))).toEqual([false, true, true, false]);
});

test.each([1, -1])('a jump of the clock by %d year delays deletions for 12 hours', (years) => {
  const probation = new ClockProbation(HOUR_MS);
  const hoursUntilAllowed = (fromMs: number) =>
    Array.from({ length: 24 }).findIndex((_, hour) => {
      probation.note(fromMs + hour * HOUR_MS);
      return probation.allows(7 * 24 * HOUR_MS);
    });
  expect(hoursUntilAllowed(0)).toBe(12);
  expect(hoursUntilAllowed(years * 365 * 24 * HOUR_MS)).toBe(12);
});
