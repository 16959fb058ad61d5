/** The fields of a service that say what happens when it changes or fails. */
import * as z from 'zod/mini';
import { limits } from '../../base/limits/limits.ts';
import { durationSchema } from './fields.ts';

/** What happens to instances of a disconnected child, as in the `disconnect` block of Nomad. */
export const disconnectSchema = z.strictObject({
  /** The time after which the instances of a disconnected child count as lost. */
  lostAfter: z.optional(durationSchema),
  /** Whether a lost instance is replaced on another child. */
  replace: z._default(z.boolean(), true),
  /**
   * A node stops the instance after this long without contact with its parent. If omitted, it never
   * does.
   */
  stopOnNodeAfter: z.optional(durationSchema),
});

const UPDATE_STRATEGIES = ['rolling', 'recreate', 'canary'] as const;

export const updateSchema = z.strictObject({
  /**
   * `rolling` replaces one instance after the other. `recreate` stops all old instances first.
   * `canary` starts one new instance and then waits for `tendril promote`.
   */
  strategy: z._default(z.enum(UPDATE_STRATEGIES), 'rolling'),
  /**
   * Whether the new instance starts before or after the old one stops. Defaults to start-first if
   * there is capacity for both, and to stop-first otherwise. A fixed host port on a single node
   * needs stop-first.
   */
  order: z.optional(z.enum(['start-first', 'stop-first'])),
  /** The number of instances that are replaced at the same time. */
  maxParallel: z._default(z.int().check(z.minimum(1), z.maximum(limits.replicas)), 1),
  /**
   * How long the first new instance of an update must be ready before it replaces an old one
   * (Nomad's `min_healthy_time`), so that a program that crashes soon after its start replaces
   * nothing. Later instances only have to become ready.
   */
  provenAfter: z._default(durationSchema, 10_000),
  /**
   * If a new instance is not ready within this time, the update fails, and the service rolls back
   * to the last version that worked (Nomad's `healthy_deadline` and `auto_revert`).
   */
  deadline: z._default(durationSchema, 300_000),
});

export const restartSchema = z.strictObject({
  /**
   * The back-off before the second restart, which doubles with each failure. The first restart is
   * immediate.
   */
  backoff: z._default(durationSchema, 1_000),
  /** The upper limit of the back-off. */
  maxBackoff: z._default(durationSchema, 60_000),
  /** The back-off is reset once the instance has run for this long. */
  resetAfter: z._default(durationSchema, 30_000),
});
