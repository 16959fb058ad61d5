import { expect, test } from 'vitest';
import { writeSpec } from '../../../../core/model/spec/stored-spec.ts';
import {
  type Command,
  decodeCommand,
  encodeCommand,
} from '../../../../core/orchestrator/state/commands.ts';
import { taskSpecSchema, workOf } from '../task.ts';

const work = workOf(taskSpecSchema.parse({ runtime: 'process', command: ['true'] }));
const orders = { works: [{ ...work, number: 1 }], start: [], stop: [], recorded: [] };

test.each<Command>([
  { type: 'request', request: { type: 'submitRuns', works: [work], runs: [] } },
  { type: 'tasks', steps: [{ do: 'obey', orders }] },
])('a $type entry stores the programs of tasks in the stored form of specs', (command) => {
  const text = encodeCommand({ atMs: 1, command });
  expect(text).toContain(`"program":${JSON.stringify(writeSpec(work.program))}`);
  expect(text).not.toContain(JSON.stringify(work.program));
  expect(decodeCommand(text).command).toEqual(command);
});
