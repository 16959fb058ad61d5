/** A plan as users get it, and the call with which an orchestrator asks a child for its part. */
import * as z from 'zod/mini';
import { maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { desiredSchema, reportSchema } from '../../../core/model/messages/messages.ts';
import { fullNameSchema } from '../../../core/model/names.ts';
import { printableString } from '../../../core/model/sites/printable-string.ts';
import { sitePathSchema } from '../../../core/model/sites/site-path.ts';
import { blobReferenceSchema } from '../../../core/model/spec/artifact.ts';
import { imageDigestSchema } from '../../../core/model/spec/container.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { planLimits } from './limits.ts';

const count = z.int().check(z.minimum(0));
const reason = printableString(limits.reasonLength);
const time = z.number().check(z.minimum(0), z.maximum(8.64e15));
/** Times between orchestrators count from the start of the plan, because clocks may differ. */
const afterMs = z.number().check(z.minimum(0), z.maximum(planLimits.planHorizonMs));
/** Empty for the orchestrator itself. */
const relativePath = z.union([z.literal(''), sitePathSchema]);
const perSite = maxItems(planLimits.planSiteItems);

const subjectSchema = z.strictObject({
  service: fullNameSchema,
  /** How many levels above the site the service was declared. */
  level: count,
});
export type PlanSubject = z.output<typeof subjectSchema>;

const changeSchema = z.extend(subjectSchema, {
  /** An instance that another one replaces at the same site counts as a restart. */
  action: z.enum(['start', 'stop', 'restart']),
  /** A rollback restarts an instance a second time. */
  count,
  /** The nodes on which instances start, or for `stop`, on which they stop. */
  nodes: z.array(nameSchema).check(perSite),
});
export type PlannedChange = z.output<typeof changeSchema>;

const problemSchema = z.extend(subjectSchema, {
  /** `value` includes secrets, and `data` is a volume on a lost node. */
  kind: z.enum(['capacity', 'placement', 'value', 'data', 'clock']),
  reason,
});
export type PlannedProblem = z.output<typeof problemSchema>;

/** An image or an artifact that a service needs, or already uses at the site. */
const contentSchema = z.extend(subjectSchema, {
  isPresent: z.boolean(),
  image: z.optional(
    z.strictObject({
      name: printableString(1_024),
      /** Absent if the node's engine pulls the image. */
      digest: z.optional(imageDigestSchema),
      architecture: printableString(32),
    }),
  ),
  blob: z.optional(blobReferenceSchema),
});
export type SiteContent = z.output<typeof contentSchema>;

export const OFFLINE = 'offline';

const siteFields = {
  /** `offline`, or the reason why an online site has not rehearsed. */
  unknown: z.optional(reason),
  /** The site is lost, or has lost too many of its orchestrator's voters. */
  isLost: z.optional(z.literal(true)),
  changes: z.array(changeSchema).check(perSite),
  problems: z.array(problemSchema).check(perSite),
  /** The end of the maintenance window in which the site activates the version. */
  windowClosesAtMs: z.optional(time),
};

const rehearsedSiteSchema = z.strictObject({
  path: relativePath,
  ...siteFields,
  contents: z.array(contentSchema).check(perSite),
});
export type RehearsedSite = z.output<typeof rehearsedSiteSchema>;

/** A child keeps nothing between calls, so each call repeats the earlier messages. */
export const rehearsalRequestSchema = z.object({
  /** Read as on the uplink, because the spec that a child gets need not be a valid manifest. */
  messages: z
    .array(z.object({ afterMs, message: tolerant(desiredSchema) }))
    .check(maxItems(planLimits.planMessages)),
  lose: z.optional(relativePath),
  /** Whether sites get a version in turns, or all at once. */
  isPaced: z.boolean(),
  withinMs: z.number().check(z.minimum(0), z.maximum(planLimits.planMs)),
});
export type RehearsalRequest = z.output<typeof rehearsalRequestSchema>;

export const rehearsalResponseSchema = z.strictObject({
  /** What the child would report. The first report covers the time up to the last message. */
  reports: z
    .array(
      z.strictObject({
        afterMs,
        report: z.pick(reportSchema, {
          version: true,
          summary: true,
          changed: true,
          gone: true,
          sites: true,
        }),
      }),
    )
    .check(maxItems(planLimits.planMessages)),
  sites: z.array(rehearsedSiteSchema).check(maxItems(limits.children)),
});
export type RehearsalResponse = z.output<typeof rehearsalResponseSchema>;
export type TimedReport = RehearsalResponse['reports'][number];

const plannedSiteSchema = z.strictObject({
  /** The site's path. The orchestrator's own nodes appear under its name. */
  name: z.string(),
  wave: z.optional(z.string()),
  pinnedVersion: z.optional(z.int()),
  ...siteFields,
  /** The size of the missing images and artifacts before compression and deltas, if it is known. */
  downloadBytes: z.nullable(z.number()),
});
export type PlannedSite = z.output<typeof plannedSiteSchema>;

const failureSchema = z.strictObject({
  /** An application, or a service that belongs to none. */
  name: z.string(),
  /** Only the command line adds `refused`, if `apply` would need a confirmation. */
  outcome: z.enum(['rolls-back', 'halts', 'waits', 'refused']),
  reason: z.string(),
});
export type PlannedFailure = z.output<typeof failureSchema>;

export const planSchema = z.strictObject({
  /** Sites at which nothing happens are omitted. */
  sites: z.array(plannedSiteSchema),
  /** The rollouts that would not complete. */
  failures: z.array(failureSchema),
  lastWindowClosesAtMs: z.nullable(z.number()),
  /** What the plan has had to assume. */
  notes: z.array(z.string()),
});
export type FleetPlan = z.output<typeof planSchema>;
