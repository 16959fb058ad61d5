/**
 * How a queue limits operations on topologies. The parameters are those of constellations (c12s,
 * Listing 5.5), which names them without saying what they do.
 */
import * as z from 'zod/mini';
import { limits } from '../base/limits/limits.ts';
import { durationSchema } from './spec/fields.ts';

/** It needs no resource. */
export const DEFAULT_QUEUE = 'default';

const count = z.int().check(z.minimum(1), z.maximum(limits.topologies));

export const operationLimitsSchema = z.strictObject({
  /** Operations that run at the same time. */
  maxWorkers: z._default(count, 5),
  /** Operations that can begin at once after a quiet time. */
  capacity: z._default(count, 5),
  /** Then, one more can begin in each such time. */
  fillInterval: z._default(durationSchema, 1_000),
  /** An operation that cannot get its nodes tries again. */
  retry: z.prefault(
    z.strictObject({
      /** How the pauses between the attempts grow. */
      delay: z._default(z.enum(['linear', 'exponential']), 'exponential'),
      first: z._default(durationSchema, 5_000),
      /** The number of further attempts. */
      limit: z._default(z.int().check(z.minimum(0), z.maximum(10_000)), 0),
    }),
    {},
  ),
});
export type OperationLimits = z.output<typeof operationLimitsSchema>;

export const DEFAULT_OPERATION_LIMITS: OperationLimits = operationLimitsSchema.parse({});
