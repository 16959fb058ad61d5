import { expect, test } from 'vitest';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import { TaskTriggers } from '../triggers.ts';
import { TaskSchedules } from './task-schedules.ts';

const DAY_MS = 86_400_000;

test('a boot in 1970 does not repeat a start that the schedule has had', () => {
  const todayMs = 20_000 * DAY_MS;
  const triggers = new TaskTriggers();
  triggers.declared('backup', todayMs);
  const tasks = [{ name: 'backup', spec: { schedule: {} } }];
  const context = {
    nowMs: 10_000,
    init: { nextStart: (_: unknown, ms: number) => ms - (ms % DAY_MS) + DAY_MS },
    state: { resourcesOf: () => tasks, part: () => ({ triggers }) },
  };
  const schedules = new TaskSchedules(context as unknown as OrchestratorContext);
  expect(schedules.due()).toEqual([]);
  context.nowMs = todayMs + DAY_MS / 2;
  expect(schedules.due()).toEqual([]);
  context.nowMs = todayMs + DAY_MS;
  expect(schedules.due()).toEqual([{ do: 'begin', task: 'backup' }]);
});
