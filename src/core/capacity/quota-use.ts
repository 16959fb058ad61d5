/** Arithmetic with the amounts that count against a quota. */

import type { ResourceVector } from '../model/messages/summary.ts';
import {
  exceededResources,
  formatQuotaAmount,
  QUOTA_RESOURCES,
  type Quota,
  type QuotaResource,
  type QuotaUse,
} from '../model/quota.ts';

export const NO_USE: QuotaUse = { cpu: 0, memory: 0, disk: 0, instances: 0, tasks: 0, nodes: 0 };

/** The quota usage of one instance or one task. */
export function useOfOne(kind: 'instances' | 'tasks', need: ResourceVector): QuotaUse {
  return {
    cpu: need.cpuMilli / 1000,
    memory: need.memoryBytes,
    disk: need.diskBytes,
    instances: kind === 'instances' ? 1 : 0,
    tasks: kind === 'tasks' ? 1 : 0,
    nodes: 0,
  };
}

/** `a + times * b`. CPU is rounded to thousandths, so that three times 0.1 fit into 0.3. */
export function addUse(a: QuotaUse, b: QuotaUse, times = 1): QuotaUse {
  return {
    cpu: Math.round((a.cpu + times * b.cpu) * 1000) / 1000,
    memory: a.memory + times * b.memory,
    disk: a.disk + times * b.disk,
    instances: a.instances + times * b.instances,
    tasks: a.tasks + times * b.tasks,
    nodes: a.nodes + times * b.nodes,
  };
}

/** The larger amount of each resource. */
export function largestUse(a: QuotaUse, b: QuotaUse): QuotaUse {
  const largest = { ...a };
  for (const resource of QUOTA_RESOURCES) largest[resource] = Math.max(a[resource], b[resource]);
  return largest;
}

/**
 * The resources that would grow beyond the quota. Usage that shrinks or stays the same is always
 * allowed (quota/stops-nothing).
 */
export function scarceResources(quota: Quota, use: QuotaUse, growth: QuotaUse): QuotaResource[] {
  return exceededResources(quota, addUse(use, growth)).filter((resource) => growth[resource] > 0);
}

/** How many times `one` fits into the remaining quota. */
export function countFitting(quota: Quota, use: QuotaUse, one: QuotaUse): number {
  const counts = QUOTA_RESOURCES.filter((resource) => one[resource] > 0).map(
    (resource) => ((quota[resource] ?? Infinity) - use[resource]) / one[resource],
  );
  // Add an epsilon to compensate for floating-point error in a division such as 0.3 / 0.1.
  return Math.max(0, Math.floor(Math.min(...counts) + 1e-9));
}

/**
 * Returns a message such as `memory: needs 2Gi more, 7Gi of 8Gi in use`, or null if the growth
 * fits.
 */
export function explainScarcity(quota: Quota, use: QuotaUse, growth: QuotaUse): string | null {
  const texts = scarceResources(quota, use, growth).map((resource) => {
    const [more, used, most] = [growth, use, quota].map((amounts) =>
      formatQuotaAmount(resource, amounts[resource] ?? 0),
    );
    return `${resource}: needs ${more} more, ${used} of ${most} in use`;
  });
  return texts.length === 0 ? null : texts.join('; ');
}
