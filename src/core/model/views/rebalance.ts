/** The request and the response of `tendril rebalance`. */
import * as z from 'zod/mini';
import { limits } from '../../base/limits/limits.ts';
import { fullNameSchema } from '../names.ts';

export const DEFAULT_MAX_MOVES = 10;

export const rebalanceRequestSchema = z.strictObject({
  /** If omitted, all services are rebalanced. */
  service: z.optional(fullNameSchema),
  maxMoves: z._default(
    z.int().check(z.minimum(1), z.maximum(limits.rebalanceMoves)),
    DEFAULT_MAX_MOVES,
  ),
});
export type RebalanceRequest = z.output<typeof rebalanceRequestSchema>;

const moveSchema = z.strictObject({
  instance: z.string(),
  service: z.string(),
  from: z.string(),
  to: z.string(),
  /** Whether `to` is a node or a cluster. */
  kind: z.enum(['node', 'cluster']),
  reason: z.string(),
});
export type RebalanceMove = z.output<typeof moveSchema>;

export const rebalancePlanSchema = z.strictObject({
  moves: z.array(moveSchema),
  /**
   * The services that were skipped. Each reason completes a sentence that begins with the service's
   * name.
   */
  skipped: z.array(z.strictObject({ service: z.string(), reason: z.string() })),
  /**
   * Why the search for moves ended. `budget` means that the allowed number of moves was used up
   * although more would help, and `effort` that the search reached its work limit.
   */
  end: z.enum(['balanced', 'budget', 'effort']),
});
export type RebalancePlan = z.output<typeof rebalancePlanSchema>;
