/**
 * Tasks in messages between a parent and its child (ADR 0046). The parent leases attempts to the
 * child, and the child reports their results until the parent has recorded them.
 */

import * as z from 'zod/mini';
import { ID_PATTERN } from '../../../core/base/ids.ts';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { fullNameSchema } from '../../../core/model/names.ts';
import { objectKeySchema, placeKeySchema, ttlSchema } from '../../../core/model/object.ts';
import { fileBlobSchema } from '../../../core/model/spec/artifact.ts';
import { durationSchema, filePathSchema } from '../../../core/model/spec/fields.ts';
import { coverageSchema, type PlainSpec } from '../../../core/model/spec/service.ts';
import { storedPlainSpecSchema } from '../../../core/model/spec/stored-spec.ts';
import { traceContextSchema } from '../../../core/model/trace.ts';
import { taskLimits } from './limits.ts';

/** Where a task runs, how often it is tried, and for how long. */
export const taskRulesSchema = z.strictObject({
  /** Labels of the nodes that may run it, such as `arch=arm64,memory>=1GB`. */
  select: z.optional(boundedString(limits.selectorLength).check(z.minLength(1))),
  /**
   * How many parts a run has. `per-node`: one for each node that `select` selects. `per-site`:
   * one for each site with such a node.
   */
  parallel: z._default(
    z.union(
      [z.int().check(z.minimum(1), z.maximum(taskLimits.taskParts)), coverageSchema],
      `expected a whole number up to ${taskLimits.taskParts}, per-node or per-site`,
    ),
    1,
  ),
  /**
   * The maximum number of parts that run concurrently. After a failure, no more parts are started.
   */
  rolling: z.optional(z.int().check(z.minimum(1), z.maximum(taskLimits.taskParts))),
  /** The name of a `kind: Queue`. If no such queue exists, the order is first in, first out. */
  queue: z._default(fullNameSchema, 'default'),
  /** For queues with the order `priority`: higher comes first. */
  priority: z._default(z.int().check(z.minimum(-1_000), z.maximum(1_000)), 0),
  /**
   * The expected duration, for queues with the order `shortest`. Defaults to the duration of the
   * last run.
   */
  expected: z.optional(durationSchema),
  /**
   * Objects that are provided to the task as files. A run gets their contents as of its submission.
   */
  inputs: z._default(
    z
      .array(
        z.strictObject({
          object: objectKeySchema,
          /** Same rules as for an artifact's path. */
          path: filePathSchema,
        }),
      )
      .check(maxItems(limits.serviceArtifacts)),
    [],
  ),
  /**
   * Files that become objects once the task has succeeded, at the orchestrator that received the
   * request.
   */
  outputs: z._default(
    z
      .array(
        z.strictObject({
          /** For a container, an absolute path. Otherwise relative to the working folder. */
          path: filePathSchema,
          object: placeKeySchema,
          /** The object's time to live, counted from when the orchestrator stores it. */
          ttl: z.optional(ttlSchema),
        }),
      )
      .check(maxItems(limits.serviceArtifacts)),
    [],
  ),
  /** An attempt that takes longer is terminated. By default there is no timeout. */
  timeout: z.optional(durationSchema),
  /**
   * How long a run waits for an offline site or node. After that, the task no longer starts there,
   * but the result of an attempt that has already started still counts.
   */
  offlineDeadline: z._default(durationSchema, 12 * 3_600_000),
  /** The exit codes with which the program has succeeded. Any other code is a failure. */
  successExitCodes: z._default(
    z
      .array(z.int().check(z.minimum(0), z.maximum(255)))
      .check(z.minLength(1, 'specify at least one exit code'), maxItems(taskLimits.taskExitCodes)),
    [0],
  ),
  /** How many times a failed program is retried. */
  retries: z._default(z.int().check(z.minimum(0), z.maximum(taskLimits.taskRetries)), 0),
  /** The back-off before the first retry, which doubles each time. */
  retryAfter: z._default(durationSchema, 10_000),
});
export type TaskRules = z.output<typeof taskRulesSchema>;

/** What a run executes. Orchestrators and nodes treat the program like that of a service. */
export interface TaskWork {
  readonly program: PlainSpec;
  readonly rules: TaskRules;
}

/**
 * An attempt id has the form `ID.PART.ATTEMPT`. A cluster uses the id of its parent's attempt as
 * the id of the local run.
 */
export const attemptIdSchema = z.string().check(z.regex(ID_PATTERN));

const workNumber = z.int().check(z.minimum(1));

const startSchema = z.strictObject({
  id: attemptIdSchema,
  /** The task's display name. */
  name: z.string(),
  work: workNumber,
  /** Additional environment variables. */
  env: z.optional(z.record(z.string(), z.string())),
  /** Shared by the runs of a schedule that must not overlap on a node or at a site. */
  series: z.optional(z.string()),
  /** Sent to a cluster if the run is traced. */
  trace: z.optional(traceContextSchema),
});

/** The task orders that a parent sends to its child in the `desired` message. */
export const taskOrdersSchema = z.strictObject({
  works: z._default(
    z
      .array(
        z.strictObject({
          number: workNumber,
          program: storedPlainSpecSchema,
          rules: taskRulesSchema,
        }),
      )
      .check(maxItems(taskLimits.taskLeases)),
    [],
  ),
  /** Attempts leased to the child. `work` refers to one of `works`. */
  start: z._default(z.array(startSchema).check(maxItems(taskLimits.taskLeases)), []),
  /** Attempts to stop, because their results no longer matter. */
  stop: z._default(z.array(attemptIdSchema), []),
  /** Attempts whose results the parent has recorded. */
  recorded: z._default(z.array(attemptIdSchema), []),
});
export type TaskOrders = z.output<typeof taskOrdersSchema>;

/**
 * `interrupted`: the attempt has no result, because the node was off. `refused`: the child cannot
 * run it. `returned`: the child will not have capacity for it soon. `missed`: the nodes that had to
 * run it were offline until the deadline. `pending`: a cluster's interim report on a run that has
 * had to wait for offline nodes.
 */
export const ATTEMPT_OUTCOMES = [
  'succeeded',
  'failed',
  'timedOut',
  'interrupted',
  'refused',
  'returned',
  'missed',
  'pending',
] as const;

/** The result of an attempt, which a child sends to its parent in `hello` and `report` messages. */
const resultSchema = z.strictObject({
  /** Missing while the attempt is waiting or running. */
  outcome: z.optional(z.enum(ATTEMPT_OUTCOMES)),
  exitCode: z.optional(z.int()),
  /** Human-readable, such as `exited with code 1`. */
  reason: z.optional(boundedString(limits.reasonLength)),
  /** The tail of the attempt's output. */
  output: z.optional(boundedString(limits.taskOutputLength)),
  /**
   * The files listed in the task's `outputs`, in the same order. The child keeps them until the
   * result is recorded.
   */
  outputs: z.optional(z.array(fileBlobSchema).check(maxItems(limits.serviceArtifacts))),
  /** The path from the child to the node: missing for a node, `n2` for a cluster. */
  node: z.optional(boundedString(limits.nodePathLength)),
  ranMs: z.optional(z.number()),
});
export const taskReportSchema = z.extend(resultSchema, {
  id: attemptIdSchema,
  /**
   * Set if the cluster may replace this report, because some of its results are outstanding. The
   * highest revision counts, and a report without one is final.
   */
  revision: z.optional(z.int()),
  /** How many of a cluster's attempts have failed. */
  failures: z.optional(z.int()),
  /** The results of individual nodes, if a cluster runs the task on each of them. */
  places: z.optional(z.array(resultSchema).check(maxItems(taskLimits.taskParts))),
});
export type TaskReport = z.output<typeof taskReportSchema>;
