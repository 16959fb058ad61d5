import { expect, it } from 'vitest';
import { nextStart } from './next-start.ts';

const next = (cron: string, after: string, timeZone = 'UTC') => {
  const startMs = nextStart({ cron, timeZone }, Date.parse(after));
  return startMs === null ? null : new Date(startMs).toISOString();
};

it('finds the next start in its time zone, also when the clocks change', () => {
  expect(next('0 3 * * *', '2026-01-01T03:00:00Z')).toBe('2026-01-02T03:00:00.000Z');
  expect(next('0 3 * * *', '2026-01-01T00:00:00Z', 'Europe/Rome')).toBe('2026-01-01T02:00:00.000Z');
  expect(next('0 3 * * *', '2026-07-01T00:00:00Z', 'Europe/Rome')).toBe('2026-07-01T01:00:00.000Z');
  // At 2:30 there is no such time on this day.
  expect(next('30 2 * * *', '2026-03-29T00:00:00Z', 'Europe/Rome')).not.toBeNull();
});

it('has no start for a day that never comes, a wrong line, and an unknown time zone', () => {
  expect(next('0 0 31 2 *', '2026-01-01T00:00:00Z')).toBeNull();
  expect(next('every night', '2026-01-01T00:00:00Z')).toBeNull();
  expect(next('* * * * * *', '2026-01-01T00:00:00Z')).toBeNull();
  expect(next('0 0 * * *', '2026-01-01T00:00:00Z', 'Europe/Atlantis')).toBeNull();
});
