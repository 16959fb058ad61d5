/** How a site learns the maintenance windows of the Site that is declared above it. */
import * as z from 'zod/mini';
import { maxItems } from '../../../core/base/length-checks.ts';
import {
  maintenanceWindowsSchema,
  timeZoneNameSchema,
} from '../../../core/model/rollouts/maintenance.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import { sitePathSchema } from '../../../core/model/sites/site-path.ts';

const siteSchedulesSchema = z
  .array(
    z.strictObject({
      windows: maintenanceWindowsSchema,
      timeZone: timeZoneNameSchema,
      /** The paths of the sites below the receiver. The empty path is the receiver itself. */
      sites: z
        .array(z.union([z.literal(''), sitePathSchema]))
        .check(maxItems(siteLimits.declaredSites)),
    }),
  )
  .check(maxItems(siteLimits.declaredSites));
/** Grouped by schedule, because most sites of a region have the same one. */
export type SiteSchedules = z.output<typeof siteSchedulesSchema>;

export const maintenanceFields = {
  /** Replaces all schedules that the cluster has. */
  desired: { schedules: z.optional(siteSchedulesSchema) },
};
