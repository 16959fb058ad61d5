import { expect, test } from 'vitest';
import { parseTime } from './time-options.ts';

const local = (text: string) => new Date(`2026-03-${text}`).getTime();
const NOW_MS = local('04T12:00');
const HOUR_MS = 3_600_000;

test.each([
  ['now', NOW_MS],
  ['1h30m', NOW_MS - 1.5 * HOUR_MS],
  ['24 h', NOW_MS - 24 * HOUR_MS],
  ['1 hour 30 min ago', NOW_MS - 1.5 * HOUR_MS],
  ['2 Days ago', NOW_MS - 48 * HOUR_MS],
  ['1w', NOW_MS - 168 * HOUR_MS],
  ['9:05', local('04T09:05')],
  ['today', local('04T00:00')],
  ['yesterday 22:00', local('03T22:00')],
  ['2026-03-01', local('01T00:00')],
  ['2026-03-01 22:00:05', local('01T22:00:05')],
  ['2026-03-01T22:00:05.250Z', Date.UTC(2026, 2, 1, 22, 0, 5, 250)],
  ['2026-03-01 22:00 UTC', Date.UTC(2026, 2, 1, 22)],
  ['2026-03-01T22:00-05:30', Date.UTC(2026, 2, 2, 3, 30)],
])('--since %s', (text, atMs) => expect(parseTime(text, NOW_MS, 'since')).toBe(atMs));

test('--until includes the whole of a day', () => {
  expect(parseTime('yesterday', NOW_MS, 'until')).toBe(local('04T00:00') - 1);
});

test.each(['', '10', '1 0m', '1 month', '2026-02-30', '25:00', '12:60', '1.3.2026', '9999-01-01'])(
  '"%s" is refused',
  (text) => expect(() => parseTime(text, NOW_MS, 'since')).toThrow('Expected a duration'),
);
