/**
 * Tasks are work that runs to completion (ADR 0046). A task consists of a program, described like a
 * service's, and of rules for where it runs, how often it is tried, and for how long.
 */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { fullNameSchema } from '../../../core/model/names.ts';
import { checkMountPoints } from '../../../core/model/spec/container.ts';
import { checkAbilities } from '../../../core/model/spec/runtime-abilities.ts';
import { VARIABLE_PATTERN } from '../../../core/model/spec/secrets.ts';
import { runtimeError, serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { borrowedVolumesSchema } from '../../../core/model/spec/volume.ts';
import { checkModule } from '../../../core/model/spec/wasm.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import { taskLimits } from './limits.ts';
import { type TaskWork, taskRulesSchema } from './task-messages.ts';

export const TASK_STATES = [
  'QUEUED',
  'RUNNING',
  'SUCCEEDED',
  'FAILED',
  'TIMED_OUT',
  'MISSED',
  'CANCELLED',
] as const;
export type TaskState = (typeof TASK_STATES)[number];
/** The terminal states of a run. */
export type EndState = Exclude<TaskState, 'QUEUED' | 'RUNNING'>;

/** These fields only apply to long-running services. */
const OF_SERVICES = {
  replicas: true,
  autoscale: true,
  ports: true,
  priority: true,
  sharedWith: true,
  placement: true,
  disconnect: true,
  update: true,
  rollout: true,
  restart: true,
  dependsOn: true,
  volumes: true,
  backup: true,
  health: true,
  selfOrganising: true,
} as const;
const taskFields = { ...taskRulesSchema.shape, volumes: z._default(borrowedVolumesSchema, []) };
const [processSpec, scriptSpec, containerSpec, vmSpec, wasmSpec] = serviceSpecSchema.def.options;

export const taskSpecSchema = z.discriminatedUnion(
  'runtime',
  [
    z.extend(z.omit(processSpec, OF_SERVICES), taskFields),
    z.extend(z.omit(scriptSpec, OF_SERVICES), taskFields),
    z.extend(z.omit(containerSpec, OF_SERVICES), taskFields),
    z.extend(z.omit(vmSpec, OF_SERVICES), taskFields),
    z.extend(z.omit(wasmSpec, OF_SERVICES), taskFields),
  ],
  runtimeError,
);
export type TaskSpec = z.output<typeof taskSpecSchema>;

const scheduleSchema = z.strictObject({
  /** When the task starts, as in crontab(5): `0 3 * * *` is every night at three. */
  cron: boundedString(128).check(z.minLength(1)),
  /** The schedule's time zone, such as `Europe/Rome`. */
  timeZone: z._default(boundedString(64).check(z.minLength(1)), 'UTC'),
  /** What to do if the previous run has not finished. */
  overlap: z._default(z.enum(['skip', 'queue', 'replace']), 'skip'),
});
export type TaskSchedule = z.output<typeof scheduleSchema>;

const starts = {
  /**
   * Environment variables that a run request can set, with their defaults. A null default makes the
   * parameter required.
   */
  parameters: z._default(
    z
      .record(
        z.string().check(z.regex(VARIABLE_PATTERN)),
        z.nullable(boundedString(limits.envValueBytes)),
      )
      .check(z.refine((all) => Object.keys(all).length <= limits.envEntries)),
    {},
  ),
  /** The task runs whenever all of these tasks have succeeded. */
  after: z._default(z.array(fullNameSchema).check(maxItems(taskLimits.taskTriggers)), []),
  schedule: z.optional(scheduleSchema),
};

/** The spec of a `kind: Task`. */
export const declaredTaskSchema = z.discriminatedUnion(
  'runtime',
  [
    z.extend(taskSpecSchema.def.options[0], starts),
    z.extend(taskSpecSchema.def.options[1], starts),
    z.extend(taskSpecSchema.def.options[2], starts),
    z.extend(taskSpecSchema.def.options[3], starts),
    z.extend(taskSpecSchema.def.options[4], starts),
  ],
  runtimeError,
);
export type DeclaredTask = z.output<typeof declaredTaskSchema>;

export function workOf(spec: TaskSpec | DeclaredTask): TaskWork {
  const { program, rules } = partsOf(spec);
  // Parse leniently, because a stored task may be older than the current validation rules.
  return {
    program: tolerant(serviceSpecSchema).parse(program),
    rules: tolerant(taskRulesSchema).parse(rules),
  };
}

/** Validates the constraints between a program's fields, so that `workOf` cannot throw later. */
export function checkProgram(context: z.core.ParsePayload<TaskSpec | DeclaredTask>): void {
  if (context.issues.length > 0) return;
  const { data, error } = parseBounded(serviceSpecSchema, partsOf(context.value).program);
  const { inputs, outputs, runtime, uses, volumes } = context.value;
  const refuse = (path: PropertyKey[], message: string) =>
    void context.issues.push({ code: 'custom', input: context.value, message, path });
  if (volumes.length > 0 && runtime !== 'container') {
    refuse(['volumes'], 'only a container can mount the volume of a service');
    return;
  }
  for (const [at, { near }] of uses.entries())
    if (near !== undefined) refuse(['uses', at, 'near'], 'does not apply to tasks; use select');
  if (data) {
    const spec = { ...data, inputs, outputs };
    context.issues.push(...checkAbilities(spec), ...checkModule(spec), ...checkMountPoints(spec));
  }
  for (const { message, path } of error?.issues ?? []) refuse(path, message);
}

function partsOf(spec: TaskSpec | DeclaredTask): { program: unknown; rules: unknown } {
  const written: Record<string, unknown> = { ...spec };
  for (const field of Object.keys(starts)) delete written[field];
  const given: Record<string, unknown> = {};
  for (const rule of Object.keys(taskRulesSchema.shape)) {
    given[rule] = written[rule];
    delete written[rule];
  }
  return { program: written, rules: given };
}
