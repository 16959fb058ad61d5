import { expect, it } from 'vitest';
import { scheduleProblem } from './schedule-problem.ts';

const problem = (cron: string, timeZone = 'UTC') =>
  scheduleProblem({ cron, timeZone }, Date.parse('2026-01-01T00:00:00Z'));

it.each([
  ['61 3 * * *', 'the minute "61"'],
  ['*/0 3 * * *', 'the minute "*/0"'],
  ['0 5-1 * * *', 'the hour "5-1"'],
  ['0 3 32 * *', 'the day of the month "32"'],
  ['0 3 1 13 *', 'the month "13"'],
  ['0 3 * * FOO', 'the day of the week "FOO"'],
  ['0 0 3 * * *', 'got 6'],
  ['0 3 31 2 *', 'never matches'],
])('names what is wrong in %s', (cron, said) => {
  expect(problem(cron)).toEqual({
    field: 'spec.schedule.cron',
    message: expect.stringContaining(said),
  });
});

it('names an unknown time zone, and accepts a valid schedule', () => {
  expect(problem('0 3 * * *', 'Europe/Atlantis')?.field).toBe('spec.schedule.timeZone');
  expect(problem('0 3 29 2 *', 'Europe/Rome')).toBeNull();
});
