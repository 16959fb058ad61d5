/** Runs of tasks as users see them. */
import * as z from 'zod/mini';
import { identifierSchema } from '../../../core/model/views/identifier.ts';
import { TASK_STATES } from './task.ts';

const state = z.enum(TASK_STATES);

const partViewSchema = z.strictObject({
  /**
   * The id of the part's latest attempt. `/v1/instances/ID/logs?node=NODE` returns the full output.
   */
  id: z.string(),
  state,
  /** Why the part failed, or what it is waiting for. May be empty. */
  reason: z.string(),
  /** The path to the part's node, such as `garching/n2`. Empty if not known yet. */
  node: z.string(),
  /**
   * Whether `node` is a cluster that runs the part on several nodes. Their results arrive when the
   * part finishes.
   */
  isCluster: z.optional(z.literal(true)),
  /** Set while the run is waiting for this part's site or node. `reason` says why. */
  isWaiting: z.optional(z.literal(true)),
  /** The number of the latest attempt, or 0 if there has been none. */
  attempt: z.int(),
  exitCode: z.nullable(z.int()),
  /** The tail of the part's output. */
  output: z.string(),
  ranMs: z.nullable(z.number()),
});
export type PartView = z.output<typeof partViewSchema>;

export const runViewSchema = z.strictObject({
  id: identifierSchema,
  /** The name of the run's task or program. */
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
  /** Only runs whose id passes this filter. */
  readonly isIncluded?: (id: string) => boolean;
  /** Sorts newest first instead of alphabetically. */
  readonly newest?: boolean | undefined;
}
