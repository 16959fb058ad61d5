/** A Namespace: the resources of one team (ADR 0017). */

import * as z from 'zod/mini';
import { hostAllowanceSchema, namespaceRequirementsSchema } from '../../model/host-allowance.ts';
import { labelsSchema } from '../../model/labels.ts';
import { namespaceNameSchema } from '../../model/names.ts';
import { quotaSchema, quotaUseSchema, rateLimitSchema } from '../../model/quota.ts';
import { API_VERSION, prioritySchema } from '../../model/spec/service.ts';

const namespaceSpecSchema = z.strictObject({
  quota: z.optional(quotaSchema),
  rateLimit: z.optional(rateLimitSchema),
  /** The highest `priority` that the namespace's services may have. The default is 0. */
  maxPriority: z.optional(prioritySchema),
  /** The host access that the namespace's services and tasks may have (ADR 0018). */
  allow: z.optional(hostAllowanceSchema),
  /** The runtimes and nodes to which the namespace is limited (ADR 0018). */
  require: z.optional(namespaceRequirementsSchema),
});
export type NamespaceSpec = z.output<typeof namespaceSpecSchema>;

export const namespaceSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Namespace'),
  metadata: z.strictObject({ name: namespaceNameSchema, labels: z._default(labelsSchema, {}) }),
  spec: z.prefault(namespaceSpecSchema, {}),
});

/** The spec of `default` until a user applies another one. */
export const DEFAULT_NAMESPACE_SPEC: NamespaceSpec = namespaceSpecSchema.parse({});

export const namespaceViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The number of services declared in the namespace. */
  services: z.int(),
  /** The usage that counts against the namespace's quota. */
  use: quotaUseSchema,
  /** The number of resources of each custom kind that the quota limits. */
  kindUse: z.optional(z.record(z.string(), z.int())),
  spec: namespaceSpecSchema,
});
export type NamespaceView = z.output<typeof namespaceViewSchema>;
