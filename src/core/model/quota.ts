/** The resource quota and the request rate limit of a namespace (docs/how-to/access.md). */
import * as z from 'zod/mini';
import { KIND_NAME_PATTERN } from '../base/ids.ts';
import { limits } from '../base/limits/limits.ts';
import {
  BYTES_PATTERN,
  CORES_PATTERN,
  formatBytes,
  formatCores,
  parseBytes,
  parseCores,
  roundBytes,
} from '../base/quantity.ts';
import { quantity } from './spec/fields.ts';

export const QUOTA_RESOURCES = ['cpu', 'memory', 'disk', 'instances', 'tasks', 'nodes'] as const;
export type QuotaResource = (typeof QUOTA_RESOURCES)[number];

const cores = quantity(parseCores, CORES_PATTERN, 'an amount of CPU such as 4 or 500m', 0, 1e9);
const bytes = quantity(parseBytes, BYTES_PATTERN, 'an amount such as 512Mi or 8Gi', 0, 2 ** 53);
const count = z.int('expected a whole number').check(z.minimum(0, 'expected at least 0'));

/** The resource quota of a namespace. An omitted resource is unlimited. */
export const quotaSchema = z.strictObject({
  cpu: z.optional(cores),
  memory: z.optional(bytes),
  disk: z.optional(bytes),
  instances: z.optional(count),
  /** The number of parts of task runs that may run concurrently. */
  tasks: z.optional(count),
  /** The number of pool nodes in the namespace's topologies. */
  nodes: z.optional(count),
  /** The number of resources of each custom kind. */
  kinds: z.optional(
    z
      .record(z.string().check(z.regex(KIND_NAME_PATTERN, 'expected a custom kind')), count)
      .check(
        z.refine((all) => Object.keys(all).length <= limits.customKinds, 'has too many kinds'),
      ),
  ),
});
export type Quota = z.output<typeof quotaSchema>;

/** A namespace's request rate limit, which is enforced with a token bucket. */
export const rateLimitSchema = z.strictObject({
  requestsPerSecond: z.number().check(z.minimum(0.1), z.maximum(1e6)),
  /** How many requests may arrive at once. Defaults to ten seconds' worth. */
  burst: z.optional(z.int().check(z.minimum(1), z.maximum(1e7))),
});
export type RateLimit = z.output<typeof rateLimitSchema>;

/** A namespace's resource usage, in the same units as its quota: cores, bytes and counts. */
export const quotaUseSchema = z.record(z.enum(QUOTA_RESOURCES), z.number());
export type QuotaUse = Readonly<z.output<typeof quotaUseSchema>>;

/** Formats an amount for display, such as `500m`, `1.5Gi` or `3`. */
export function formatQuotaAmount(resource: QuotaResource, amount: number): string {
  if (resource === 'cpu') return formatCores(amount);
  if (resource !== 'memory' && resource !== 'disk') return String(amount);
  const exact = formatBytes(amount);
  return exact.length <= 'xxxxMi'.length ? exact : roundBytes(amount);
}

/** The resources for which `use` exceeds the quota. */
export function exceededResources(quota: Quota, use: QuotaUse): QuotaResource[] {
  return QUOTA_RESOURCES.filter((resource) => use[resource] > (quota[resource] ?? Infinity));
}
