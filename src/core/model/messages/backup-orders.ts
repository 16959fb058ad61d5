/**
 * The backup policy on its way to a node (ADR 0031). It travels beside the spec of an assignment,
 * so it does not depend on the version that a site runs. An absent field stands for the default.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { siteLimits } from '../sites/limits.ts';
import { COPY_DESTINATIONS } from '../spec/volume.ts';

const timeZone = z.optional(boundedString(64));
const listOf = <Item extends z.ZodMiniType>(item: Item) =>
  z.optional(z.array(item).check(maxItems(limits.backupOrderItems)));
const schedules = listOf(z.strictObject({ cron: boundedString(128), timeZone }));
/** `db/data`, `db/host-folders /srv/tmp` or `db/*`, without the level of the owner. */
const data = listOf(boundedString(limits.reportedFoldersLength));

export const backupOrderSchema = z.strictObject({
  schedule: schedules,
  verify: schedules,
  /** For the schedules without their own, including the default one. */
  timeZone,
  keep: z.optional(z.int().check(z.minimum(1), z.maximum(limits.keptSnapshots))),
  copyTo: listOf(z.enum(COPY_DESTINATIONS)),
  beforeUpdate: z.optional(z.boolean()),
  hostFolders: z.optional(z.boolean()),
  restoreMaxAgeMs: z.optional(z.number()),
  /** The data that has `backup: none`, and the declared caches. */
  none: data,
  cache: data,
  /** That of the site's link, from which the allowance of default copies follows. */
  monthlyBudget: z.optional(z.number()),
  /** Changes whenever a store has lost a copy from here, so that nodes check theirs. */
  lostCopies: z.optional(z.number()),
});
export type BackupOrder = z.output<typeof backupOrderSchema>;

/**
 * The orders for the receiver, whose path is empty, and for the sites below it. A site that is not
 * listed has the order of the nearest one above it.
 */
export const backupOrdersSchema = z
  .array(
    z.strictObject({
      sites: z
        .array(boundedString(limits.nodePathLength))
        .check(maxItems(siteLimits.declaredSites + 1)),
      order: backupOrderSchema,
    }),
  )
  .check(maxItems(siteLimits.declaredSites + 1));
export type BackupOrders = z.output<typeof backupOrdersSchema>;
