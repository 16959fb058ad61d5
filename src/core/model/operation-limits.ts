/**
 * How a queue limits operations on topologies. The parameters are those of constellations (c12s,
 * Listing 5.5), which names them without saying what they do.
 */
import * as z from 'zod/mini';
import { limits } from '../base/limits/limits.ts';
import { durationSchema } from './spec/fields.ts';

/** The default queue exists without being declared as a resource. */
export const DEFAULT_QUEUE = 'default';

const count = z.int().check(z.minimum(1), z.maximum(limits.queueOperations));

export const operationLimitsSchema = z.strictObject({
  /** The maximum number of operations that run concurrently. */
  maxWorkers: z._default(count, 5),
  /** The burst of operations that can start after an idle period. */
  capacity: z._default(count, 5),
  /** After the burst, one more operation can start in each interval. */
  fillInterval: z._default(durationSchema, 1_000),
  /** How an operation retries if it cannot get its nodes. */
  retry: z.prefault(
    z.strictObject({
      /** How the back-off between attempts grows. */
      delay: z._default(z.enum(['linear', 'exponential']), 'exponential'),
      first: z._default(durationSchema, 5_000),
      /** The maximum number of retries. */
      limit: z._default(z.int().check(z.minimum(0), z.maximum(100_000)), 0),
    }),
    {},
  ),
});
export type OperationLimits = z.output<typeof operationLimitsSchema>;

export const DEFAULT_OPERATION_LIMITS: OperationLimits = operationLimitsSchema.parse({});
