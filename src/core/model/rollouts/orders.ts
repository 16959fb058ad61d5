/** What a parent and a region exchange about the sites below that region (ADR 0026). */
import * as z from 'zod/mini';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { siteLimits } from '../sites/limits.ts';
import { printableString } from '../sites/printable-string.ts';
import { sitePathSchema } from '../sites/site-path.ts';
import { rolloutSiteViewSchema } from './view-schema.ts';

/** Relative to the cluster. The empty path stands for its own nodes. */
const pathSchema = z.union([z.literal(''), sitePathSchema]);

export const rolloutOrdersSchema = z.strictObject({
  /** The sites that may activate the version. By default, all of them. */
  released: z.optional(z.array(pathSchema).check(maxItems(siteLimits.declaredSites))),
  /** Set if waves judge the version, so that the failure of one site affects no other. */
  waves: z.optional(z.enum(['running', 'complete'])),
  /** The released sites do not wait for their maintenance windows. */
  isUrgent: z.optional(z.literal(true)),
  /** The versions that a rollback has undone. A site that serves one of them switches at once. */
  undone: z.optional(z.strictObject({ first: z.int(), last: z.int() })),
  /** An empty cluster starts nothing, and asks for its last good release. Not passed on. */
  hasFallback: z.optional(z.literal(true)),
  /** The rollback that the assignment stands for, which the cluster reports. Not passed on. */
  rolledBack: z.optional(
    z.strictObject({
      version: z.int(),
      releases: z.strictObject({ from: z.int(), to: z.int() }),
      reason: printableString(siteLimits.reasonLength),
    }),
  ),
  pins: z.optional(
    z
      .array(
        z.strictObject({
          site: pathSchema,
          /** Null if the pinned version of the application does not have the service. */
          version: z.nullable(z.int()),
        }),
      )
      .check(maxItems(limits.pins)),
  ),
});
export type RolloutOrders = z.output<typeof rolloutOrdersSchema>;

export function isUndone(version: number, { undone }: RolloutOrders = {}): boolean {
  return undone !== undefined && undone.first <= version && version <= undone.last;
}

const siteOutcomeSchema = z.strictObject({
  site: pathSchema,
  state: rolloutSiteViewSchema.shape.state,
  reason: printableString(siteLimits.reasonLength),
});
export type SiteOutcome = z.output<typeof siteOutcomeSchema>;

export const siteOutcomesSchema = z.array(siteOutcomeSchema).check(maxItems(limits.siteOutcomes));
