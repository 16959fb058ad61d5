import { describe, expect, it } from 'vitest';
import { ClockHistory, isPending } from './clock-history.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const YEAR_MS = 365 * DAY_MS;
const TODAY_MS = Date.UTC(2027, 0);

function boot(wallMs: number) {
  const history = new ClockHistory();
  const time = { wallMs, elapsedMs: 0 };
  const read = () => history.read(time.wallMs, time.elapsedMs);
  const pass = (ms: number) => {
    time.wallMs += ms;
    time.elapsedMs += ms;
    return read();
  };
  const set = (toMs: number) => {
    time.wallMs = toMs;
    return read();
  };
  read();
  return { history, pass, set, time };
}

describe.each([5_000, -5_000, 2 * HOUR_MS, -2 * HOUR_MS, 5 * YEAR_MS, -TODAY_MS])(
  'a step of %d ms (clock/steps-take-no-time)',
  (stepMs) => {
    it('changes neither ages nor the steady time, and nor does its correction', () => {
      const { history, pass, set, time } = boot(TODAY_MS);
      expect(pass(500)).toBe(0);
      const before = time.wallMs;
      pass(500);
      expect(set(time.wallMs + stepMs)).toBe(stepMs);
      const during = time.wallMs;
      pass(1_000);
      expect([history.ageOf(before), history.ageOf(during)]).toEqual([1_500, 1_000]);
      set(time.wallMs - stepMs);
      pass(1_000);
      expect([history.ageOf(before), history.ageOf(during)]).toEqual([2_500, 2_000]);
      expect(history.steadyMs).toBe(TODAY_MS + 3_000);
    });
  },
);

describe('a timestamp from before the start', () => {
  it('includes the time for which the machine was off', () => {
    expect(boot(TODAY_MS).history.ageOf(TODAY_MS - 40 * DAY_MS)).toBe(40 * DAY_MS);
  });

  it.each([10_000, TODAY_MS + 5 * YEAR_MS])(
    'ages from a boot at %d, and has its real age once the clock is right',
    (bootMs) => {
      const { history, pass, set } = boot(bootMs);
      pass(HOUR_MS);
      expect(history.ageOf(TODAY_MS - DAY_MS)).toBe(HOUR_MS);
      set(TODAY_MS);
      expect(history.ageOf(TODAY_MS - DAY_MS)).toBe(DAY_MS);
    },
  );

  it.each([10_000, TODAY_MS + 5 * YEAR_MS])('ages from the start if it says %d', (stampMs) => {
    const { history, pass } = boot(TODAY_MS);
    pass(3 * DAY_MS);
    expect(history.ageOf(stampMs)).toBe(3 * DAY_MS);
  });

  it('that is years old is believed after 12 hours', () => {
    const { history, pass } = boot(TODAY_MS);
    pass(12 * HOUR_MS);
    expect(history.ageOf(TODAY_MS - YEAR_MS)).toBe(YEAR_MS + 12 * HOUR_MS);
  });
});

it('counts the timestamp of a replica with another time from its arrival', () => {
  const { history, pass, time } = boot(TODAY_MS);
  pass(30 * DAY_MS);
  const stampMs = time.wallMs + YEAR_MS;
  history.compareWith(stampMs);
  pass(1_000);
  expect(history.ageOf(stampMs)).toBe(1_000);
});

it('delays deletions for 12 hours after a start and after a step', () => {
  const { history, pass, set, time } = boot(TODAY_MS);
  const hoursUntilDeleted = () =>
    Array.from({ length: 24 }).findIndex(() => {
      pass(HOUR_MS);
      return history.hasOutlived(TODAY_MS - 8 * DAY_MS, 7 * DAY_MS);
    }) + 1;
  expect(hoursUntilDeleted()).toBe(12);
  set(time.wallMs + 30 * DAY_MS);
  expect(hoursUntilDeleted()).toBe(12);
});

it('treats a deadline that a clock a year ahead has stored as over', () => {
  const untilMs = [0, 1, HOUR_MS, YEAR_MS];
  expect(untilMs.map((ms) => isPending(ms, 0, HOUR_MS))).toEqual([false, true, true, false]);
});
