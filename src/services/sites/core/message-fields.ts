/**
 * How overviews travel up the tree. A cluster reports its own overview and those of the clusters
 * below it once in each session, and afterwards only the ones that change.
 *
 *  - sites/own-subtree-only: A path in a report is relative to the child that sends it, so a child
 *    cannot speak for a site that is not below itself.
 */
import * as z from 'zod/mini';
import { maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { FieldReporter, MessageFeature } from '../../../core/model/messages/feature-fields.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import {
  overviewSchema,
  SITE_CONTACTS,
  type SiteStatus,
  sizeOfStatus,
} from '../../../core/model/sites/overview.ts';
import { printableString } from '../../../core/model/sites/printable-string.ts';
import { sitePathSchema } from '../../../core/model/sites/site-path.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';

const siteReportSchema = z.strictObject({
  /** The path from the child to the site. Empty for the child itself. */
  path: z.union([z.literal(''), sitePathSchema]),
  contact: z.enum(SITE_CONTACTS),
  /** The time since the last contact. It is an age, because the clocks may differ. */
  silentMs: z.number().check(z.minimum(0)),
  software: printableString(limits.softwareLength),
  overview: overviewSchema,
});
export type SiteReport = z.output<typeof siteReportSchema>;

const siteChangesSchema = z.strictObject({
  changed: z.array(siteReportSchema).check(maxItems(siteLimits.reportedSites)),
  /** The clusters that have been removed. */
  gone: z.array(sitePathSchema).check(maxItems(siteLimits.reportedSites)),
  /** Sent once in a session: every cluster has been reported, so all others are gone. */
  isComplete: z.optional(z.literal(true)),
});
export type SiteChanges = z.output<typeof siteChangesSchema>;

export const siteFields = {
  hello: { sites: z.optional(siteChangesSchema) },
  report: { sites: z.optional(siteChangesSchema) },
  peerReport: {
    /** Everything that is known about the clusters whose sessions this replica has. */
    sites: z.optional(
      z.array(
        z.strictObject({
          child: nameSchema,
          session: z.string(),
          reports: z.array(siteReportSchema),
        }),
      ),
    ),
  },
};

export interface ReportedSites {
  readonly sites?:
    | {
        /** By path, which is empty for this cluster. A change creates a new map. */
        readonly statuses: ReadonlyMap<string, SiteStatus>;
        readonly nowMs: number;
      }
    | undefined;
}

export const siteMessages: MessageFeature = { createReporter: () => new SiteReporter() };

export function toSiteReport(path: string, status: SiteStatus, nowMs: number): SiteReport {
  const { contact, lastContactMs, overview, software } = status;
  const silentMs = contact === 'online' ? 0 : Math.max(0, nowMs - lastContactMs);
  return { path, contact, silentMs, software, overview };
}

class SiteReporter implements FieldReporter {
  readonly #sent = new Map<string, SiteStatus>();
  /** The last map that has been sent completely. */
  #completed: ReadonlyMap<string, SiteStatus> | null = null;

  hello(status: ReportedSites) {
    return this.takeChanges(status) ?? {};
  }

  takeChanges({ sites }: ReportedSites): { sites: SiteChanges } | null {
    if (!sites || sites.statuses === this.#completed) return null;
    const { nowMs, statuses } = sites;
    const removed = [...this.#sent.keys()].filter((path) => !statuses.has(path));
    const gone = removed.slice(0, siteLimits.reportedSites);
    for (const path of gone) this.#sent.delete(path);
    const changed: SiteReport[] = [];
    let bytes = 0;
    for (const [path, status] of statuses) {
      if (this.#sent.get(path) === status) continue;
      bytes += sizeOfStatus(status);
      if (changed.length > 0 && bytes > siteLimits.reportBytes) return { sites: { changed, gone } };
      changed.push(toSiteReport(path, status, nowMs));
      this.#sent.set(path, status);
    }
    const isFirst = this.#completed === null;
    if (gone.length === removed.length) this.#completed = statuses;
    if (isFirst) return { sites: { changed, gone, isComplete: true } };
    return changed.length + gone.length > 0 ? { sites: { changed, gone } } : null;
  }
}
