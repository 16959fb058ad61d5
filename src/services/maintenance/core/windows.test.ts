import { describe, expect, it } from 'vitest';
import { chance, integerBetween, Prng, pick } from '../../../core/base/prng.ts';
import { WEEKDAYS } from '../../../core/model/rollouts/maintenance.ts';
import { findOpenPeriod, formatOpening, type MaintenanceSchedule } from './windows.ts';

const STEP_MS = 15 * 60_000;
const STEPS_PER_DAY = 96;

/** What a clock on the wall shows at each step. */
function readWallClock(timeZone: string, startMs: number) {
  const fields = { weekday: 'short', hour: '2-digit', minute: '2-digit' } as const;
  const format = new Intl.DateTimeFormat('en', { timeZone, hourCycle: 'h23', ...fields });
  return Array.from({ length: 20 * STEPS_PER_DAY }, (_, step) => {
    const text = format.format(startMs + step * STEP_MS).toLowerCase();
    return { day: WEEKDAYS.findIndex((one) => text.startsWith(one)), time: text.slice(-5) };
  });
}

function isOpen({ windows }: MaintenanceSchedule, { day, time }: { day: number; time: string }) {
  return windows.some(({ days = WEEKDAYS, from, to }) => {
    const opensOn = (index: number) => days.some((one) => one === WEEKDAYS.at(index));
    if (from < to) return opensOn(day) && time >= from && time < to;
    return (opensOn(day) && time >= from) || (opensOn(day - 1) && time < to);
  });
}

describe('findOpenPeriod', () => {
  it.each([
    ['UTC', '2026-12-30'],
    ['Europe/Berlin', '2026-03-27'],
    ['Europe/Berlin', '2026-10-23'],
    ['America/St_Johns', '2026-03-06'],
    ['America/Santiago', '2026-04-03'],
    ['America/Santiago', '2026-09-04'],
    ['Australia/Lord_Howe', '2026-10-02'],
    ['Pacific/Chatham', '2026-04-03'],
  ])('agrees with the wall clock in %s after %s', (timeZone, date) => {
    const startMs = Date.parse(date);
    const readings = readWallClock(timeZone, startMs);
    const random = new Prng(startMs / STEP_MS);
    const timeAt = (step: number) => new Date(step * STEP_MS).toISOString().slice(11, 16);
    const newWindow = () => {
      const from = integerBetween(random, -8, 16);
      const days = chance(random, 0.5) ? undefined : [pick(random, WEEKDAYS.slice(4))];
      return { days, from: timeAt(from), to: timeAt(from + pick(random, [1, 2, 4, 7, 40])) };
    };
    for (let round = 0; round < 100; round++) {
      const windows = Array.from({ length: integerBetween(random, 1, 3) }, newWindow);
      const schedule = { windows, timeZone };
      const now = integerBetween(random, STEPS_PER_DAY, 2.5 * STEPS_PER_DAY);
      const opens = readings.findIndex((one, at) => at >= now && isOpen(schedule, one));
      const closes = readings.findIndex((one, at) => at > opens && !isOpen(schedule, one));
      const nowMs = startMs + now * STEP_MS + pick(random, [0, 1, STEP_MS - 1]);
      expect(findOpenPeriod(schedule, nowMs), JSON.stringify({ windows, nowMs })).toEqual({
        opensAtMs: Math.max(nowMs, startMs + opens * STEP_MS),
        closesAtMs: startMs + closes * STEP_MS,
      });
    }
  });

  it('skips a window in the hour that summer time leaves out', () => {
    const schedule = { windows: [{ from: '02:00', to: '03:00' }], timeZone: 'Europe/Berlin' };
    const { opensAtMs } = findOpenPeriod(schedule, Date.parse('2026-03-28T12:00Z'));
    expect(formatOpening(schedule, opensAtMs)).toBe('Mon 02:00');
  });

  it('never closes if the windows cover the week', () => {
    const schedule = { windows: [{ from: '00:00', to: '24:00' }], timeZone: 'UTC' };
    expect(findOpenPeriod(schedule, 5)).toEqual({ opensAtMs: 5, closesAtMs: Infinity });
  });
});
