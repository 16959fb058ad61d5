/** An Application: resources that are applied, updated and rolled back together (ADR 0022). */

import * as z from 'zod/mini';
import { intentFields } from '../../../changes/core/intent.ts';
import { must } from '../../../core/base/assert.ts';
import { maxItems } from '../../../core/base/length-checks.ts';
import { configKind } from '../../../core/kinds/config/kind.ts';
import type { Resource, ResourceKind } from '../../../core/kinds/kind.ts';
import { secretKind } from '../../../core/kinds/secret/kind.ts';
import { serviceKind } from '../../../core/kinds/service/kind.ts';
import type { StoredProject } from '../../../core/model/application-requests.ts';
import { metadataSchema } from '../../../core/model/names.ts';
import { commitSchema } from '../../../core/model/rollouts/commit.ts';
import { rolloutPolicySchema } from '../../../core/model/rollouts/policy.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import { sharedBackupSchema } from '../../../core/model/spec/volume.ts';
import { FEATURE_KINDS } from '../../../features/kinds.ts';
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
  /** The waves of sites through which all services pass together (ADR 0026). */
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
  ...intentFields,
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
