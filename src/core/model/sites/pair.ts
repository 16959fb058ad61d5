/** What the kernel knows of a site that runs on a pair of boxes (ADR 0049). */
import * as z from 'zod/mini';
import { siteLimits } from './limits.ts';
import { printableString } from './printable-string.ts';

const boxNameSchema = printableString(64);

export const pairStatusSchema = z.strictObject({
  /** `diverged`: both boxes have written alone, and the standby's copy is kept until discarded. */
  state: z.enum(['mirrored', 'resyncing', 'alone', 'diverged']),
  /** When `state` last changed, on the site's clock. */
  sinceMs: z.number().check(z.minimum(0), z.maximum(8.64e15)),
  /** The host names of the boxes. */
  active: boxNameSchema,
  standby: z.nullable(boxNameSchema),
  /** Who lets the standby take over. `manual` needs a person. */
  takeover: z.enum(['parent', 'router', 'manual']),
  /** Why the standby could not take over by itself. Empty if it could. */
  problem: printableString(siteLimits.reasonLength),
});
export type PairStatus = z.output<typeof pairStatusSchema>;

/** What is wrong with the pair, or null if the site would survive its active box. */
export function describePairProblem({ problem, state }: PairStatus): string | null {
  return problem === '' ? null : `${state}${state === 'mirrored' ? ', but' : ':'} ${problem}`;
}
