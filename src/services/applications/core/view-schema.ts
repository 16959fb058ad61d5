/** What the API shows of an application and its versions. */

import * as z from 'zod/mini';
import { labelsSchema } from '../../../core/model/labels.ts';
import { historyRowSchema } from '../../../core/model/views/history-row.ts';
import { serviceViewSchema } from '../../../core/model/views/views.ts';

const memberChangeSchema = z.strictObject({
  kind: z.string(),
  name: z.string(),
  effect: z.enum(['added', 'changed', 'removed']),
  /** For a changed member. Null stands for a missing field. A secret's values are never shown. */
  fields: z.array(
    z.strictObject({
      field: z.string(),
      before: z.nullable(z.string()),
      after: z.nullable(z.string()),
      /** A variable of a Compose service. Its values need the permission to read secrets. */
      isPrivate: z.optional(z.literal(true)),
    }),
  ),
});
export type MemberChange = z.output<typeof memberChangeSchema>;

const applicationVersionViewSchema = z.strictObject({
  /** The number of the release. */
  version: z.int(),
  ...historyRowSchema.shape,
  /** The services of the release, by their keys, each with the number of the release. */
  generations: z.record(z.string(), z.int()),
  /** The differences from the previous version. Empty for the oldest one. */
  changes: z.array(memberChangeSchema),
});
export type ApplicationVersionView = z.output<typeof applicationVersionViewSchema>;

const { failedUpdate, halted, level, owner, phase, reason, running, skipped, wanted } =
  serviceViewSchema.shape;

export const applicationViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  owner,
  level,
  /** The number of the release that the application should run. A rollback lowers it. */
  version: z.int(),
  /** The phase of the service that needs attention most. */
  phase,
  reason,
  failedUpdate,
  halted,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** With per-site services: the selected sites, and those that serve their wanted release. */
  sites: z.optional(z.strictObject({ ready: z.int(), wanted: z.int() })),
  services: z.array(
    z.strictObject({
      name: z.string(),
      phase,
      reason,
      running,
      wanted,
      skipped,
      /** The current version does not have the service, but it has not stopped everywhere yet. */
      isRemoved: z.optional(z.literal(true)),
    }),
  ),
  /** For a per-site project: the declared labels that select its sites. */
  siteLabels: z.optional(labelsSchema),
  /** The history, oldest first. */
  versions: z.array(applicationVersionViewSchema),
  spec: z.strictObject({
    spread: z.boolean(),
    /** Null for a per-site project, whose source is never shown. A preview marks a changed one. */
    source: z.optional(z.nullable(z.string())),
    /** The manifests of the members, with their specs as the views of their kinds show them. */
    resources: z.array(
      z.strictObject({
        apiVersion: z.string(),
        kind: z.string(),
        metadata: z.strictObject({ name: z.string(), labels: labelsSchema }),
        spec: z.unknown(),
      }),
    ),
  }),
});
export type ApplicationView = z.output<typeof applicationViewSchema>;
