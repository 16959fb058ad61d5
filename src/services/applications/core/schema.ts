/** An Application: resources that are applied, updated and rolled back together (ADR 0072). */

import * as z from 'zod/mini';
import { must } from '../../../core/base/assert.ts';
import { maxItems } from '../../../core/base/length-checks.ts';
import { configKind } from '../../../core/kinds/config/kind.ts';
import type { Resource, ResourceKind } from '../../../core/kinds/kind.ts';
import { secretKind } from '../../../core/kinds/secret/kind.ts';
import { serviceKind } from '../../../core/kinds/service/kind.ts';
import type { StoredProject } from '../../../core/model/application-requests.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { metadataSchema } from '../../../core/model/names.ts';
import { rolloutPolicySchema } from '../../../core/model/rollouts/policy.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import { sharedBackupSchema } from '../../../core/model/spec/volume.ts';
import { serviceViewSchema } from '../../../core/model/views/views.ts';
import { FEATURE_KINDS } from '../../../features/kinds.ts';
import { commitSchema } from './commit.ts';
import { applicationLimits } from './limits.ts';
import { projectSourceSchema } from './project-source.ts';

/** The kinds that an application can own. A kind comes before the kinds that use it. */
export const MEMBER_KINDS: readonly ResourceKind[] = [
  configKind,
  secretKind,
  ...FEATURE_KINDS.filter(({ isApplicationMember }) => isApplicationMember),
  serviceKind,
];

export function memberKindOf({ kind }: { readonly kind: string }): ResourceKind {
  return must(
    MEMBER_KINDS.find((one) => one.kind === kind),
    `member kind ${kind}`,
  );
}

// The cast is safe: the schema of every kind is an object with a literal `kind`.
const memberSchema = z.discriminatedUnion(
  'kind',
  MEMBER_KINDS.map(({ schema }) => schema) as unknown as [z.ZodMiniObject],
  `expected one of ${MEMBER_KINDS.map(({ kind }) => kind).join(', ')}`,
) as unknown as z.ZodMiniType<Resource>;

const applicationSpecSchema = z.strictObject({
  /** Lets the services run on different nodes. By default, they share one. */
  spread: z._default(z.boolean(), false),
  /** The defaults for `backup` in each service. */
  backup: z.optional(sharedBackupSchema),
  /** The waves of sites through which all services pass together (ADR 0109). */
  rollout: z.optional(rolloutPolicySchema),
  /** The members. `db` in the application `shop` gets the name `shop-db`. */
  resources: z._default(
    z.array(memberSchema).check(maxItems(applicationLimits.applicationMembers)),
    [],
  ),
  /** A Compose project that the orchestrator converts for each site. `tendril apply` writes it. */
  source: z.optional(projectSourceSchema),
  /** Where the manifests come from. A GitSource or `tendril apply --commit` writes it. */
  commit: z.optional(commitSchema),
});
export type ApplicationSpec = z.output<typeof applicationSpecSchema> & {
  /** The API replaces `source` with this field, and adds the converted members. */
  readonly project?: StoredProject | undefined;
  /** What the user should know about that conversion. */
  readonly warning?: string | undefined;
};

export const applicationSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Application'),
  metadata: metadataSchema,
  spec: z.prefault(applicationSpecSchema, {}),
});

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
    }),
  ),
});
export type MemberChange = z.output<typeof memberChangeSchema>;

const applicationVersionViewSchema = z.strictObject({
  version: z.int(),
  createdAtMs: z.number(),
  /** Who has applied the version. Absent for an automatic rollback, and at a site. */
  author: z.optional(z.string()),
  /** The commit that introduced these contents. A rollback has the commit that it restores. */
  commit: z.optional(commitSchema),
  cause: z.enum(['apply', 'rollback', 'failure']),
  /** For a rollback: the version that was restored. */
  sameAs: z.optional(z.int()),
  outcome: z.enum(['open', 'worked', 'failed']),
  /** Why the version failed. */
  reason: z.optional(z.string()),
  /** The version that each service had when this version was created, by the service's key. */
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
  /** The current version. A site numbers the versions that have worked there itself. */
  version: z.int(),
  /** The phase of the service that needs attention most. */
  phase,
  reason,
  failedUpdate,
  halted,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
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
  /** The latest versions, oldest first. */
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
