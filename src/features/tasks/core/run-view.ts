/** Runs of tasks as users see them. */
import * as z from 'zod/mini';
import { TASK_STATES } from './task.ts';

const state = z.enum(TASK_STATES);

const partViewSchema = z.strictObject({
  /** Of its newest attempt. `/v1/instances/ID/logs?node=NODE` returns the whole output. */
  id: z.string(),
  state,
  /** Why it has failed, or what it waits for; may be empty. */
  reason: z.string(),
  /** The path to its node, such as `garching/n2`; empty: not known yet. */
  node: z.string(),
  /** Its node is a cluster, which runs it on several nodes. Their results come with its end. */
  isCluster: z.optional(z.literal(true)),
  /** The number of its newest attempt. 0: it has not been tried. */
  attempt: z.int(),
  exitCode: z.nullable(z.int()),
  /** The end of its output. */
  output: z.string(),
  ranMs: z.nullable(z.number()),
});
export type PartView = z.output<typeof partViewSchema>;

export const runViewSchema = z.strictObject({
  id: z.string(),
  /** Of its task, or of its program. */
  name: z.string(),
  state,
  createdAtMs: z.number(),
  endedAtMs: z.nullable(z.number()),
  parts: z.array(partViewSchema),
});
export type RunView = z.output<typeof runViewSchema>;

export interface RunSelection {
  readonly limit: number;
  /** Only runs with a later id. */
  readonly after?: string | undefined;
  /** Only the runs of this task. */
  readonly task?: string | undefined;
  /** Only the runs with such an id. */
  readonly isIncluded?: (id: string) => boolean;
  /** The newest come first. Otherwise the order is alphabetical. */
  readonly newest?: boolean | undefined;
}
