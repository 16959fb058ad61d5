/** An operation: one requested change of a topology, as users see it. */
import * as z from 'zod/mini';
import { labelsSchema } from '../../../core/model/labels.ts';

export const OPERATION_STATES = ['PENDING', 'IN_PROGRESS', 'CREATED', 'FAILED'] as const;
export type OperationState = (typeof OPERATION_STATES)[number];

/**
 * `replace`: selected nodes were gone for too long. `scale`: load changed a cluster's node count.
 * `promote`, `revert`: the end of a canary. The leader starts `replace` and `scale`, and users
 * start all other actions.
 */
export const OPERATION_ACTIONS = [
  'form',
  'change',
  'dissolve',
  'replace',
  'scale',
  'promote',
  'revert',
] as const;
export type OperationAction = (typeof OPERATION_ACTIONS)[number];

export const operationViewSchema = z.strictObject({
  id: z.string(),
  topology: z.string(),
  /** The labels that the topology had when the operation began. */
  labels: labelsSchema,
  action: z.enum(OPERATION_ACTIONS),
  state: z.enum(OPERATION_STATES),
  /** Why the operation failed. Empty unless it has failed. */
  reason: z.string(),
  createdAtMs: z.number(),
  endedAtMs: z.nullable(z.number()),
  /** What has happened, oldest first. */
  steps: z.array(z.strictObject({ atMs: z.number(), subject: z.string(), message: z.string() })),
});
export type OperationView = z.output<typeof operationViewSchema>;
