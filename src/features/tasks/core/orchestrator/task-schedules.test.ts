/** A daily schedule under wrong clocks (ADR 0013). */
import { expect, test } from 'vitest';
import { ClockHistory } from '../../../../core/base/clock-history.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import { TaskTriggers } from '../triggers.ts';
import { TaskSchedules } from './task-schedules.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const YEAR_MS = 365 * DAY_MS;
/** The task starts at midnight, and last did so at this time. */
const TODAY_MS = 21_000 * DAY_MS;

function boot(nowMs: number) {
  const triggers = new TaskTriggers();
  triggers.declared('backup', TODAY_MS + 300);
  const tasks = [{ name: 'backup', spec: { schedule: {}, after: [] } }];
  const context = {
    nowMs,
    clock: new ClockHistory(),
    init: { nextStart: (_: unknown, ms: number) => (Math.floor(ms / DAY_MS) + 1) * DAY_MS },
    state: { resourcesOf: () => tasks, part: () => ({ triggers }) },
  };
  const schedules = new TaskSchedules(context as unknown as OrchestratorContext);
  /** The hours since the boot at which the task has started. */
  const starts: number[] = [];
  let elapsedMs = 0;
  const setClock = (toMs: number) => {
    context.nowMs = toMs;
    context.clock.read(toMs, elapsedMs);
    if (schedules.due().length === 0) return;
    starts.push(elapsedMs / HOUR_MS);
    triggers.scheduleHandled('backup', toMs);
  };
  const pass = (hours: number) => {
    for (let hour = 0; hour < hours; hour += 1) {
      elapsedMs += HOUR_MS;
      setClock(context.nowMs + HOUR_MS);
    }
  };
  setClock(nowMs);
  return { pass, setClock, starts };
}

test.each([0, TODAY_MS + 5 * YEAR_MS])('a boot at %d that is corrected repeats no start', (ms) => {
  const { pass, setClock, starts } = boot(ms);
  pass(2);
  setClock(TODAY_MS + 12 * HOUR_MS);
  pass(24);
  expect(starts).toEqual([14]);
});

test('a start that was missed during a power cut follows once the clock is set', () => {
  const { pass, setClock, starts } = boot(0);
  pass(1);
  setClock(TODAY_MS + 30 * HOUR_MS);
  pass(20);
  expect(starts).toEqual([1, 19]);
});

test('a task keeps running in 1970, and setting the clock adds no run', () => {
  const { pass, setClock, starts } = boot(0);
  pass(50);
  setClock(TODAY_MS + 3 * DAY_MS + 12 * HOUR_MS);
  pass(13);
  expect(starts).toEqual([24, 48, 62]);
});

test.each([1, 5])('a clock that is set back by %d hours does not repeat the start', (hours) => {
  const { pass, setClock, starts } = boot(TODAY_MS + 23 * HOUR_MS);
  pass(1);
  setClock(TODAY_MS + DAY_MS - hours * HOUR_MS);
  pass(30);
  expect(starts).toEqual([1, 25 + hours]);
});

test('a step of years and its correction leave the schedule as it was', () => {
  const { pass, setClock, starts } = boot(TODAY_MS + 23 * HOUR_MS);
  pass(3);
  setClock(TODAY_MS + 5 * YEAR_MS + 2 * HOUR_MS);
  pass(1);
  setClock(TODAY_MS + 27 * HOUR_MS);
  pass(24);
  expect(starts).toEqual([1, 25]);
});

test('a step over the start time does not skip the start', () => {
  const { setClock, starts } = boot(TODAY_MS + 23 * HOUR_MS);
  setClock(TODAY_MS + 25 * HOUR_MS);
  expect(starts).toEqual([0]);
});
