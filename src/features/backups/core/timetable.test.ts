import { expect, test } from 'vitest';
import { Timetable } from './timetable.ts';

const MINUTE_MS = 60_000;
const every = (...minutes: number[]) =>
  minutes.map((one) => ({ cron: String(one * MINUTE_MS), timeZone: 'UTC' }));
const create = () =>
  new Timetable(({ cron }, afterMs) => (Math.floor(afterMs / Number(cron)) + 1) * Number(cron));

test.each([
  ['a steady clock', [659, 660, 661, 720], [660, 720]],
  ['missed times', [6_010, 6_011, 6_060], [6_010, 6_060]],
  ['a small step back', [530, 540, 600, 660], [660]],
  ['a large step back', [10, 59, 60, 61, 120], [60, 120]],
  ['a boot in the past that is corrected', [10, 610, 660], [660]],
])(
  'backups/survive-clock-steps: hourly runs after minute 600, with %s',
  (_, readings, expected) => {
    const timetable = create();
    const runs: number[] = [];
    for (const minute of readings)
      if (timetable.isDue(every(60), (runs.at(-1) ?? 600) * MINUTE_MS, minute * MINUTE_MS))
        runs.push(minute);
    expect(runs).toEqual(expected);
  },
);

const DAY = 1_440;
const TODAY = Date.UTC(2027, 0) / MINUTE_MS;

test.each([
  ['1970', [0, 10, TODAY + 20], []],
  ['1970, with a run meanwhile', [DAY - 5, DAY, TODAY + 20], [DAY]],
  ['last month', [TODAY - 30 * DAY, TODAY + 20], []],
  ['last month, after a missed run', [TODAY - 30 * DAY, TODAY + DAY + 20], [TODAY + DAY + 20]],
])(
  'backups/survive-clock-steps: no extra daily run after a boot in %s',
  (_, readings, expected) => {
    const timetable = create();
    const runs: number[] = [];
    let lastRunMs = TODAY * MINUTE_MS;
    for (const [elapsedMs, minute] of readings.entries()) {
      const nowMs = minute * MINUTE_MS;
      lastRunMs = timetable.correct(lastRunMs, nowMs, elapsedMs) ?? lastRunMs;
      expect(timetable.correct(lastRunMs, nowMs, elapsedMs)).toBeNull();
      if (!timetable.isDue(every(DAY), lastRunMs, nowMs)) continue;
      timetable.noteRun(elapsedMs);
      runs.push(minute);
      lastRunMs = nowMs;
    }
    expect(runs).toEqual(expected);
  },
);

test('the grace period is one interval, between 10 minutes and 6 hours', () => {
  const deadlines = [every(1), every(1_440, 60), every(1_440)].map((one) =>
    create().findDeadline(one, 0),
  );
  expect(deadlines).toEqual([11, 120, 1_800].map((minutes) => minutes * MINUTE_MS));
  expect(create().findDeadline([], 0)).toBeUndefined();
});

test('a schedule without a start is overdue after the shortest grace period', () => {
  expect(new Timetable(() => null).findDeadline(every(60), MINUTE_MS)).toBe(11 * MINUTE_MS);
});
