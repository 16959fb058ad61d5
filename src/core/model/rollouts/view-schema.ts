/** What `tendril rollout status` and the dashboard show. */
import * as z from 'zod/mini';
import { updateHoldSchema } from './maintenance.ts';

export const rolloutSiteViewSchema = z.strictObject({
  /** The site's path. */
  name: z.string(),
  /**
   * `queued`: the site has not been sent the version. `skipped`: the site cannot update now.
   * `rolled-back`: a person has returned the site to an earlier version.
   */
  state: z.enum([
    'queued',
    'staging',
    'staged',
    'updating',
    'active',
    'failed',
    'offline',
    'skipped',
    'pinned',
    'rolled-back',
  ]),
  /** The version that runs at the site, or null if none does or it is no longer known. */
  version: z.nullable(z.int()),
  /** The Git commit of that version. */
  commit: z.optional(z.string()),
  /** The version of the site's own pin. */
  pinnedTo: z.optional(z.int()),
  /** Why the site waits or has failed, cause first. Empty otherwise. */
  reason: z.string(),
  /** What keeps a `staging` or `staged` site from activating the version. */
  hold: z.optional(updateHoldSchema.shape.cause),
  /** When the wait ends, if that is known. */
  untilMs: z.optional(z.number()),
});
export type RolloutSiteView = z.output<typeof rolloutSiteViewSchema>;

export const rolloutViewSchema = z.strictObject({
  kind: z.enum(['Application', 'Service']),
  name: z.string(),
  /** The version that is being rolled out. */
  version: z.int(),
  commit: z.optional(z.string()),
  state: z.enum([
    'progressing',
    'awaiting-approval',
    'paused',
    'halted',
    'rolling-back',
    'complete',
  ]),
  /** One sentence about the state. */
  reason: z.string(),
  /** The sites that went offline during their switch, and that the rollout waits for. */
  silentSites: z.optional(z.array(z.string())),
  /** What an operator can do to the rollout in this state. Absent in earlier releases. */
  actions: z.optional(z.array(z.enum(['promote', 'pause', 'resume', 'abort', 'pin']))),
  /** Whether the version ignores maintenance windows, after `--now`. */
  isUrgent: z.optional(z.boolean()),
  startedAtMs: z.number(),
  /** Without a policy, all sites are in one wave. */
  waves: z.array(
    z.strictObject({
      name: z.string(),
      state: z.enum(['queued', 'awaiting-approval', 'released', 'soaking', 'complete', 'failed']),
      /** When the soak time ends. */
      untilMs: z.optional(z.number()),
      sites: z.array(rolloutSiteViewSchema),
    }),
  ),
});
export type RolloutView = z.output<typeof rolloutViewSchema>;

export const rolloutListSchema = z.strictObject({ items: z.array(rolloutViewSchema) });

/** The last entry of `waves`, for sites that are pinned or that the version does not change. */
export const NOT_UPDATED = 'not updated';

/** The version that the site runs. An offline site may have switched since its last report. */
export function findCertainVersion({ waves }: RolloutView, path: string): number | null {
  const site = waves.flatMap(({ sites }) => sites).find(({ name }) => name === path);
  return site && site.state !== 'offline' ? site.version : null;
}
