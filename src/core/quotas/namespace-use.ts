/**
 * How much of its quota a namespace uses (ADR 0021), derived from the replicated state alone. What
 * the parent has placed here counts at the parent.
 *
 * Invariants:
 *  - quota/never-exceeded: No log entry raises the usage of a resource above its quota.
 *  - quota/stops-nothing: A quota stops nothing. An entry is refused only if it raises a usage
 *    beyond the quota.
 *  - quota/count-maximum-size: Whatever may grow without a request counts at its maximum size: a
 *    self-organising or autoscaled service, a scaling policy, and an update that may be rolled
 *    back.
 *  - quota/copies-need-allowance: A cluster creates no more per-place instances than its parent has
 *    allowed beforehand.
 */

import { placeOfInstance } from '../../services/reconcile/core/instance-place.ts';
import { currentVersion, lastWorking } from '../../services/rollouts/core/versions.ts';
import { mostCopiesOf } from '../../services/self-organising/core/shares.ts';
import { must } from '../base/assert.ts';
import { namespaceOf } from '../base/namespaces.ts';
import { addUse, largestUse, NO_USE, useOfOne } from '../capacity/quota-use.ts';
import { chargeOf } from '../capacity/vectors.ts';
import type { NamespaceSpec } from '../kinds/namespace/schema.ts';
import { exceededResources, formatQuotaAmount, type Quota, type QuotaUse } from '../model/quota.ts';
import { isForEachPlace, OWN_NODES, replicasOf } from '../model/spec/replica-count.ts';
import type { ServiceSpec } from '../model/spec/service.ts';
import type {
  InstanceRecord,
  ResourceRecord,
  ServiceRecord,
} from '../orchestrator/state/records.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';

export function quotaOf(state: OrchestratorState, namespace: string): Quota | undefined {
  // The cast is safe: the spec was parsed when it was applied.
  return (state.resource('Namespace', namespace)?.spec as NamespaceSpec | undefined)?.quota;
}

export function useOf(state: OrchestratorState, namespace: string): QuotaUse {
  let use = NO_USE;
  for (const service of servicesIn(state, namespace))
    use = addUse(use, useOfService(state, service));
  for (const feature of state.queries)
    use = addUse(use, feature.useIn?.(state, namespace) ?? NO_USE);
  return use;
}

/** The number of resources of each custom kind that this quota limits. */
export function kindUseOf(state: OrchestratorState, namespace: string, { kinds = {} }: Quota) {
  return Object.fromEntries(
    Object.keys(kinds).map((kind) => [kind, resourcesIn(state, kind, namespace).length]),
  );
}

/** Explains how the namespace's usage exceeds this quota, or returns null if it does not. */
export function explainExcess(
  state: OrchestratorState,
  namespace: string,
  quota: Quota = {},
): string | null {
  const use = useOf(state, namespace);
  const amounts = exceededResources(quota, use).map((resource) => {
    const [used, most] = [use, quota].map((of) => formatQuotaAmount(resource, of[resource] ?? 0));
    return `${resource} ${used} of ${most}`;
  });
  for (const [kind, used] of Object.entries(kindUseOf(state, namespace, quota)))
    if (used > (quota.kinds?.[kind] ?? 0))
      amounts.push(`${kind} ${used} of ${quota.kinds?.[kind]}`);
  if (amounts.length === 0) return null;
  return `exceeds its quota (${amounts.join(', ')}); nothing is stopped, but usage cannot grow`;
}

export function useOfService(state: OrchestratorState, service: ServiceRecord): QuotaUse {
  if (service.deleting) return NO_USE;
  const specs = specsThatMayRun(state, service);
  return useOfSpecs(specs, service.replicas, () => countCopies(state, service));
}

/**
 * The usage of a service at its maximum size (quota/count-maximum-size). `copies` is its number of
 * instances if it has one per place.
 */
export function useOfSpecs(
  specs: readonly ServiceSpec[],
  replicas: number,
  copies: () => number,
): QuotaUse {
  const maxOf = (spec?: ServiceSpec) => (spec?.selfOrganising ?? spec?.autoscale)?.max;
  const most = maxOf(specs[0]) ?? replicas;
  const uses = specs.map((spec) => {
    // A scaling group grows to its current maximum with the version that serves.
    // A rollback from it to a fixed count restores that count.
    const own = maxOf(spec) ?? (specs[0]?.autoscale ? replicasOf(spec) : 0);
    const counted = spec.selfOrganising?.max ?? Math.max(own, most);
    const count = isForEachPlace(spec) ? copies() * mostAtPlace(spec, specs) : counted;
    return addUse(NO_USE, useOfInstance(spec), count);
  });
  return uses.reduce(largestUse, NO_USE);
}

/** The current spec sets the count, also for the instances of an earlier one. */
function mostAtPlace(spec: ServiceSpec, [current]: readonly ServiceSpec[]): number {
  return Math.max(spec.autoscale?.max ?? 1, current?.autoscale?.max ?? 1);
}

function useOfInstance(spec: ServiceSpec): QuotaUse {
  return useOfOne('instances', chargeOf(spec));
}

/** The usage of a `per-node` or `per-site` service at one additional place. */
export function useOfCopy(state: OrchestratorState, service: ServiceRecord): QuotaUse {
  const specs = specsThatMayRun(state, service);
  const uses = specs.map((spec) => addUse(NO_USE, useOfInstance(spec), mostAtPlace(spec, specs)));
  return uses.reduce(largestUse, NO_USE);
}

/**
 * Returns the specs that the service may run: the current one, those of its existing instances, and
 * the one that a failed update would roll back to.
 */
export function specsThatMayRun(state: OrchestratorState, service: ServiceRecord): ServiceSpec[] {
  const generations = new Set([service.generation]);
  if (service.specs.size > 1)
    for (const { generation, leaving } of state.instancesOf(service.key))
      if (leaving === null) generations.add(generation);
  const fallback = currentVersion(service)?.outcome === 'open' ? lastWorking(service) : undefined;
  if (fallback) generations.add(fallback.generation);
  return [...generations].map((generation) => must(service.specs.get(generation), 'a spec'));
}

/**
 * Counts the service's copies for its quota. An instance on a cluster counts as the number of
 * copies that the cluster may run.
 */
export function countCopies(state: OrchestratorState, service: ServiceRecord): number {
  const instances = countedInstances(state, service.key);
  return instances.reduce((sum, one) => sum + mostCopiesOf(one), countReserved(state, service));
}

export function countReserved(
  state: OrchestratorState,
  { reservedPlaces = [] }: ServiceRecord,
): number {
  return reservedPlaces.filter((place) => place === OWN_NODES || state.children.has(place)).length;
}

/**
 * Returns the instances that count towards the quota. During a replacement, the old instance is
 * counted instead of its successor until it is stopped. One instance stands for all that a
 * `per-site` service has on the own nodes, because each site counts at its maximum size.
 */
export function countedInstances(state: OrchestratorState, service: string): InstanceRecord[] {
  const counted = state
    .instancesOf(service)
    .filter((one) => one.leaving === null && !predecessorOf(state, one));
  const others = new Set(
    instancesAtOwnSite(state, service)
      .filter((one) => !predecessorOf(state, one))
      .slice(1),
  );
  return others.size === 0 ? counted : counted.filter((one) => !others.has(one));
}

/** The instances that a `per-site` service keeps on the own nodes. Empty for other services. */
export function instancesAtOwnSite(state: OrchestratorState, key: string): InstanceRecord[] {
  const service = state.services.get(key);
  const spec = service?.specs.get(service.generation);
  if (spec?.replicas !== 'per-site') return [];
  return state
    .instancesOf(key)
    .filter((one) => one.leaving === null && placeOfInstance(state, spec, one) === OWN_NODES);
}

export function predecessorOf(
  state: OrchestratorState,
  { replaces }: Pick<InstanceRecord, 'replaces'>,
): InstanceRecord | undefined {
  const old = state.instances.get(replaces ?? '');
  return old?.leaving === null ? old : undefined;
}

export function resourcesIn(
  state: OrchestratorState,
  kind: string,
  namespace: string,
): ResourceRecord[] {
  return state.resourcesOf(kind).filter(({ name }) => namespaceOf(name) === namespace);
}

/**
 * The services of a namespace, excluding deleted ones and those that the parent has placed here.
 */
export function servicesIn(state: OrchestratorState, namespace: string): ServiceRecord[] {
  return [...state.services.values()].filter(
    ({ deleting, key, owner }) => owner === 'user' && !deleting && namespaceOf(key) === namespace,
  );
}
