/** How a region learns the link settings of its sites from the Sites that are declared above it. */
import * as z from 'zod/mini';
import { maxItems } from '../../../core/base/length-checks.ts';
import type { MessageFeature } from '../../../core/model/messages/feature-fields.ts';
import { linkSettingsSchema } from '../../../core/model/messages/link-settings.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import { sitePathSchema } from '../../../core/model/sites/site-path.ts';

const siteLinksSchema = z
  .array(z.tuple([sitePathSchema, linkSettingsSchema]))
  .check(maxItems(siteLimits.declaredSites));
/** Pairs of a site's path below the region and its settings. */
export type SiteLinks = z.output<typeof siteLinksSchema>;

export const linkMessageFields = {
  /** Set if the region has stored settings, so that the parent also sends an empty list. */
  hello: { hasSiteLinks: z.optional(z.literal(true)) },
  /** Replaces all settings that the region has. */
  desired: { siteLinks: z.optional(siteLinksSchema) },
};

export interface ReportedLinks {
  readonly hasSiteLinks?: boolean | undefined;
}

export const linkMessages: MessageFeature = {
  createReporter: () => ({
    hello: ({ hasSiteLinks }) => (hasSiteLinks ? { hasSiteLinks } : {}),
    takeChanges: () => null,
  }),
};
