/**
 * Schemas of requests and responses, in addition to the views in core/model/views/views.ts. The
 * OpenAPI document and the types of the command line are derived from them.
 *
 * Bodies are checked strictly, so that a misspelt field is reported. Lists are `{items: [...]}`, so
 * that other fields can be added later.
 */

import * as z from 'zod/mini';
import { previewSchema } from '../changes/core/schema.ts';
import { ID_PATTERN, NAME_HINT } from '../core/base/ids.ts';
import { boundedString, maxItems } from '../core/base/length-checks.ts';
import { limits } from '../core/base/limits/limits.ts';
import { FULL_NAME_SOURCE } from '../core/base/namespaces.ts';
import { addressBytes } from '../core/base/networks.ts';
import { PARENT_KEY_SOURCE } from '../core/base/parent-key.ts';
import { customViewSchema } from '../core/kinds/custom/schema.ts';
import { isCustomKind, KINDS } from '../core/kinds/registry.ts';
import { ERRORS, type ErrorCode } from '../core/model/errors.ts';
import { labelChangesSchema, labelsSchema } from '../core/model/labels.ts';
import { connectionViewSchema } from '../core/model/messages/connections.ts';
import {
  caResponseSchema,
  issuedCertificatesSchema,
  joinRequestSchema,
  joinResponseSchema,
  renewRequestSchema,
  renewResponseSchema,
  replicaJoinRequestSchema,
  replicaJoinResponseSchema,
  sealedSchema,
} from '../core/model/messages/join.ts';
import { labelClaimsSchema } from '../core/model/messages/label-claims.ts';
import { nodeUsageViewSchema } from '../core/model/messages/node-use.ts';
import { fullNameSchema } from '../core/model/names.ts';
import { durationSchema } from '../core/model/spec/fields.ts';
import { serviceDirectorySchema } from '../core/model/spec/self-organising.ts';
import {
  nameSchema,
  positionSchema,
  serviceSchema,
  serviceSpecSchema,
} from '../core/model/spec/service.ts';
import { VOLUME_PATTERN } from '../core/model/spec/volume.ts';
import { createdTokenSchema } from '../core/model/token-schemas.ts';
import { chainVerdictSchema, decisionRecordSchema } from '../core/model/views/decisions.ts';
import { groupViewSchema, REPLICA_ROLES } from '../core/model/views/replicas.ts';
import {
  childViewSchema,
  chosenInstanceSchema,
  eventViewSchema,
  freeNodeViewSchema,
  instanceViewSchema,
  serviceViewSchema,
  statusViewSchema,
  tokenViewSchema,
  versionViewSchema,
  volumeViewSchema,
} from '../core/model/views/views.ts';
import { parseReleaseChoice, RELEASE_CHOICE_HINT } from '../releases/core/release-choice.ts';

export function list<T extends z.core.$ZodType>(item: T) {
  return z.strictObject({ items: z.array(item) });
}

/** The schema of one page of a list. `next` is the cursor of the next page, if there is one. */
export function page<T extends z.core.$ZodType>(item: T) {
  return z.extend(list(item), { next: z.optional(z.string()) });
}

/** A whole number in a query string. */
export function integerText(max: number, min = 0) {
  const text = z.string().check(z.regex(/^\d{1,15}$/, 'expected a whole number'));
  // Describe the parameter as an integer in the OpenAPI document, although it is parsed from a
  // string.
  z.globalRegistry.add(text, { type: 'integer', minimum: min, maximum: max, pattern: undefined });
  return z.pipe(
    text,
    z.pipe(z.transform(Number), z.number().check(z.minimum(min), z.maximum(max))),
  );
}

export const flag = z.pipe(
  z.enum(['true', 'false']),
  z.transform((text) => text === 'true'),
);

// ---- requests

export const nameParamsSchema = z.strictObject({ name: fullNameSchema });
/**
 * The name of an existing service. At a site that has declared its own `web`, `parent:web` selects
 * the service of the parent.
 */
export const readNameSchema = z
  .string()
  .check(
    z.regex(new RegExp(`^(?:${FULL_NAME_SOURCE}|${PARENT_KEY_SOURCE})$`), `expected ${NAME_HINT}`),
  );
export const readParamsSchema = z.strictObject({ name: readNameSchema });
/** The path parameter for a node: a URL-encoded name such as `n2` or `garching/n2`. */
export const nodeParamsSchema = z.strictObject({
  name: z
    .string()
    .check(
      z.regex(
        /^[a-z0-9-]{1,63}(\/[a-z0-9-]{1,63}){0,7}$/,
        'expected a node such as n2 or garching/n2',
      ),
    ),
});
export const instanceParamsSchema = z.strictObject({
  id: z.string().check(z.regex(ID_PATTERN, 'expected an instance such as web-3')),
});
/** The path parameter for a volume, whose name is URL-encoded. */
export const volumeParamsSchema = z.strictObject({
  name: z.string().check(z.regex(VOLUME_PATTERN, 'expected a volume such as db/data')),
});
export const tokenParamsSchema = z.strictObject({
  id: z.string().check(z.regex(/^[a-z0-9]{1,64}$/, 'expected a token ID')),
});

export const dissolveBodySchema = z.strictObject({
  /** Stop instances immediately, even if there is no capacity for them elsewhere. */
  stop: z._default(z.boolean(), false),
  /** Also stop the services that the clusters' own users have declared. */
  force: z._default(z.boolean(), false),
});
export const scaleBodySchema = z.strictObject({
  replicas: z.int().check(z.minimum(0), z.maximum(limits.replicas)),
});
export const rollbackBodySchema = z.strictObject({
  /**
   * The release to restore: its number, the beginning of its commit, or a date or time at which it
   * was in force. The default is the last release that worked.
   */
  to: z.optional(
    z.union([
      z.int().check(z.minimum(1)),
      boundedString(64).check(z.refine((text) => !!parseReleaseChoice(text), RELEASE_CHOICE_HINT)),
    ]),
  ),
});
export const resolveQuerySchema = z.strictObject({
  /** The address of the user. */
  for: z
    .string()
    .check(
      z.refine((text) => addressBytes(text) !== null, 'expected an address such as 203.0.113.7'),
    ),
});
export const wakeServiceBodySchema = z.strictObject({
  /** The position of the requesting user, or null if it is unknown. */
  near: z.nullable(positionSchema),
});
export const applyBodySchema = z.strictObject({
  resources: z.array(z.unknown()).check(maxItems(limits.manifestDocuments)),
});
export const applyQuerySchema = z.strictObject({
  dryRun: z.optional(flag),
  /** From a preview. The request is refused if one of its resources has changed since. */
  basis: z.optional(z.string()),
});
export const migrateBodySchema = z.strictObject({
  cluster: z.optional(nameSchema),
  /** Either `garching/n2`, or `n2` together with `cluster` for a node of a cluster. */
  node: z.optional(nodeParamsSchema.shape.name),
  /** Moves a running virtual machine with its memory and its disk. */
  live: z.optional(z.boolean()),
});
export const cordonBodySchema = z.strictObject({ cordoned: z.boolean() });
export const reportIntervalBodySchema = z.strictObject({
  /** Null restores the default. */
  interval: z.nullable(
    durationSchema.check(
      z.refine(
        (ms) => ms >= 1_000 && ms <= limits.reportIntervalMs,
        `expected a duration from 1s to ${limits.reportIntervalMs / 1_000}s`,
      ),
    ),
  ),
});
export const drainBodySchema = z.strictObject({
  draining: z.boolean(),
  /** Drain even if a per-site or per-node service has no other node at its site. */
  force: z.optional(z.boolean()),
  /** For a node: also move the instances that have data, within its site. */
  moveVolumes: z.optional(z.boolean()),
});
export const removeChildQuerySchema = z.strictObject({
  /** Remove the node or cluster even if it holds volumes or host folders. */
  acceptLoss: z.optional(z.literal('true')),
});
export const replicaRoleBodySchema = z.strictObject({ role: z.enum(REPLICA_ROLES) });

export const emptySchema = z.strictObject({});

export const nodeConnectionsSchema = z.strictObject({
  name: z.string(),
  connections: z.array(connectionViewSchema),
});
/** Scrape targets in the format of Prometheus's `http_sd_config`. */
export const prometheusTargetsSchema = z.array(
  z.strictObject({
    targets: z.array(z.string()),
    labels: z.record(z.string(), z.string()),
  }),
);

export const nodesQuerySchema = z.strictObject({
  recursive: z.optional(flag),
  /** The timeout for responses from clusters. */
  withinMs: z.optional(integerText(30_000)),
});
export const poolQuerySchema = z.strictObject({
  /** A label selector, such as `os=linux,memory>=2GB`. */
  selector: z._default(boundedString(limits.selectorLength), ''),
  /** A position as `LATITUDE,LONGITUDE`. The nodes nearest to it are listed first. */
  near: z.optional(boundedString(64)),
  /** Match only nodes that have exactly as many labels as the selector has conditions. */
  exact: z.optional(flag),
  limit: z.optional(integerText(limits.children)),
  ...nodesQuerySchema.shape,
});
export const labelNodeBodySchema = z.strictObject({
  /** A null value removes the label. */
  labels: labelChangesSchema,
  /** Entries of `pendingLabels` to confirm. */
  confirm: z.optional(labelClaimsSchema),
});
export const eventsQuerySchema = z.strictObject({
  after: z.optional(integerText(Number.MAX_SAFE_INTEGER)),
});

export const decisionsQuerySchema = z.strictObject({
  limit: z.optional(integerText(limits.decisionRecords)),
  after: z.optional(integerText(Number.MAX_SAFE_INTEGER)),
});
export const decisionParamsSchema = z.strictObject({
  number: integerText(Number.MAX_SAFE_INTEGER),
});

/** All kinds of resources, and the other things that a watch can send. */
export const WATCH_KINDS: readonly string[] = [
  ...KINDS.map(({ singular }) => singular),
  ...['instance', 'child', 'event'],
];
export const watchQuerySchema = z.strictObject({
  /** Custom kinds or WATCH_KINDS, separated by commas. The default is WATCH_KINDS but events. */
  kind: z.optional(
    z.pipe(
      z
        .string()
        .check(
          z.refine(
            (text) =>
              text.split(',').every((kind) => WATCH_KINDS.includes(kind) || isCustomKind(kind)),
            `expected one or more of ${WATCH_KINDS.join(', ')} or custom kinds, separated by commas`,
          ),
        ),
      z.transform((text) => new Set(text.split(','))),
    ),
  ),
});

/** A write that is repeated with the same key is applied once. */
export const idempotencyKeySchema = z
  .string()
  .check(z.regex(/^[\x21-\x7e]{1,128}$/, 'expected 1 to 128 printable characters, no spaces'));

// ---- responses

export const errorBodySchema = z.strictObject({
  error: z.strictObject({
    code: z.enum(Object.keys(ERRORS) as [ErrorCode, ...ErrorCode[]]),
    message: z.string(),
    hint: z.string(),
    details: z.array(
      z.strictObject({
        field: z.string(),
        message: z.string(),
        file: z.optional(z.string()),
        line: z.optional(z.int()),
        column: z.optional(z.int()),
      }),
    ),
  }),
});
export type ErrorBody = z.output<typeof errorBodySchema>;

export const healthSchema = z.strictObject({ status: z.literal('ok') });

export const outcomeSchema = z.strictObject({
  effect: z.enum(['created', 'changed', 'unchanged', 'deleted']),
  /** The name of the service, instance, child or token. */
  name: z.string(),
});
export type ApplyOutcome = z.output<typeof outcomeSchema>;

const declaredSchema = z.strictObject({ labels: labelsSchema, spec: z.unknown() });

/** One for each resource, in the order of the request. */
export const applyResultSchema = z.strictObject({
  /** The kind as it is written in manifests, such as `Service`. */
  kind: z.string(),
  name: z.string(),
  /** If one resource is `refused`, all are. Those that have caused it have an `error`. */
  effect: z.enum(['created', 'changed', 'unchanged', 'refused']),
  error: z.optional(errorBodySchema.shape.error),
  /**
   * Only in a dry run: the resource before and after the change, or null where it does not exist.
   */
  before: z.optional(z.nullable(declaredSchema)),
  after: z.optional(declaredSchema),
  /** Only in a dry run: the instances that the change would replace. */
  replaces: z.optional(z.array(z.string())),
  /** Only in a dry run: the instances whose files the change would rewrite. */
  rewrites: z.optional(z.array(z.string())),
  /**
   * Only in a dry run: the instances whose files the change would rewrite, and which would get
   * SIGHUP.
   */
  signals: z.optional(z.array(z.string())),
  /** The resulting version of an application, and when that application was created. */
  application: z.optional(z.strictObject({ version: z.int(), createdAtMs: z.number() })),
  /** For an application: the members that are added, changed or removed. */
  members: z.optional(
    z.array(
      z.strictObject({
        kind: z.string(),
        name: z.string(),
        effect: z.enum(['added', 'changed', 'removed']),
      }),
    ),
  ),
  /** What the change means for users of the service. */
  warning: z.optional(z.string()),
});
export type ApplyResult = z.output<typeof applyResultSchema>;
export const applyResponseSchema = z.strictObject({
  items: z.array(applyResultSchema),
  /** Only in a dry run. */
  preview: z.optional(previewSchema),
  /**
   * Not in a dry run: the services that the change concerns, each with its resulting release.
   * `isRevised` means that the change has started a rollout of the service.
   */
  services: z.optional(
    z.array(
      z.strictObject({
        name: z.string(),
        version: z.int(),
        revisedAtMs: z.number(),
        isRevised: z.boolean(),
      }),
    ),
  ),
});
export type ApplyResponse = z.output<typeof applyResponseSchema>;

export const serviceListSchema = page(serviceViewSchema);
export const versionListSchema = list(versionViewSchema);
export const instanceListSchema = page(instanceViewSchema);
export const clusterListSchema = page(childViewSchema);
export const tokenListSchema = list(tokenViewSchema);
export const volumeListSchema = list(volumeViewSchema);
export const eventListSchema = list(eventViewSchema);
export const decisionListSchema = list(decisionRecordSchema);
export { chainVerdictSchema, decisionRecordSchema };
export const nodeListSchema = z.extend(page(childViewSchema), {
  /** Clusters whose nodes are missing from `items`, and why. */
  unanswered: z.array(z.strictObject({ cluster: z.string(), reason: z.string() })),
});
export type NodeList = z.output<typeof nodeListSchema>;
export const poolResponseSchema = z.strictObject({
  items: z.array(freeNodeViewSchema),
  /** If no node matches, the closest match and the conditions that it does not meet. */
  nearest: z.nullable(z.strictObject({ ...freeNodeViewSchema.shape, lacks: z.array(z.string()) })),
  unanswered: nodeListSchema.shape.unanswered,
});
export type PoolResponse = z.output<typeof poolResponseSchema>;

/** Names of the schemas in the OpenAPI document. */
const NAMES: readonly (readonly [string, z.core.$ZodType])[] = [
  ['Service', serviceSchema],
  ['ServiceSpec', serviceSpecSchema],
  ['ServiceView', serviceViewSchema],
  ['InstanceView', instanceViewSchema],
  ['ChosenInstance', chosenInstanceSchema],
  ['ServiceDirectory', serviceDirectorySchema],
  ['ChildView', childViewSchema],
  ['CustomResource', customViewSchema],
  ['EventView', eventViewSchema],
  ['NodeUsage', nodeUsageViewSchema],
  ['TokenView', tokenViewSchema],
  ['DecisionRecord', decisionRecordSchema],
  ['ChainVerdict', chainVerdictSchema],
  ['Status', statusViewSchema],
  ['Health', healthSchema],
  ['Outcome', outcomeSchema],
  ['ApplyResult', applyResultSchema],
  ['CreatedToken', createdTokenSchema],
  ['NodeList', nodeListSchema],
  ['FreeNode', freeNodeViewSchema],
  ['PoolAnswer', poolResponseSchema],
  ['Error', errorBodySchema],
  ['CaResponse', caResponseSchema],
  ['JoinRequest', joinRequestSchema],
  ['JoinResponse', joinResponseSchema],
  ['GroupView', groupViewSchema],
  ['ReplicaJoinRequest', replicaJoinRequestSchema],
  ['ReplicaJoinResponse', replicaJoinResponseSchema],
  ['IssuedCertificates', issuedCertificatesSchema],
  ['Sealed', sealedSchema],
  ['RenewRequest', renewRequestSchema],
  ['RenewResponse', renewResponseSchema],
];

for (const [id, schema] of NAMES)
  z.globalRegistry.add(schema, { ...z.globalRegistry.get(schema), id });
