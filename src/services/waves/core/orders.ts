/**
 * Which sites may activate the current version of a service. The orchestrator that declares the
 * service derives these orders from its rollout, and a region receives them for its own sites.
 */

import type { SentAssignment } from '../../../core/model/messages/messages.ts';
import type { RolloutOrders } from '../../../core/model/rollouts/orders.ts';
import { REMAINING_WAVE } from '../../../core/model/rollouts/policy.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isLagging } from '../../../releases/core/site-record.ts';
import { currentSpecOf } from '../../applications/core/members.ts';
import { lastWorking } from '../../rollouts/core/versions.ts';
import { pathOfChild } from '../../values/core/child-specs.ts';
import { ownGenerationOf } from './own-release.ts';
import type { RolloutRecord } from './records.ts';
import { rolloutOf, wavePolicyOf } from './records.ts';

const NO_ORDERS: RolloutOrders = {};
const ordersByRollout = new WeakMap<RolloutRecord, Map<string, RolloutOrders>>();

/** The versions of the pins use the numbers of the orchestrator that issued the orders. */
export function ordersOf(state: OrchestratorState, service: ServiceRecord): RolloutOrders {
  if (service.owner === 'parent') return service.parentOrders ?? NO_ORDERS;
  const rollout = rolloutOf(state, service);
  if (!rollout) return NO_ORDERS;
  // An automatic rollback can return to a version that does not run per site.
  if (rollout.pins.length > 0 && !canBePinned(currentSpecOf(service), service.replicas))
    return deriveOrders(state, { ...rollout, pins: [] }, service.key);
  const known = ordersByRollout.get(rollout) ?? new Map<string, RolloutOrders>();
  const cached = known.get(service.key);
  if (cached) return cached;
  const orders = deriveOrders(state, rollout, service.key);
  ordersByRollout.set(rollout, known.set(service.key, orders));
  return orders;
}

/** A counted service would replace a pinned instance again and again, because it is outdated. */
export function canBePinned(spec: ServiceSpec, replicas: number): boolean {
  return isForEachPlace(spec) || replicas === 0;
}

function deriveOrders(state: OrchestratorState, rollout: RolloutRecord, key: string) {
  const relative = (site: string) => (site === state.name ? OWN_NODES : site);
  const pins = rollout.pins.map(({ members, site }) => {
    const version = members.find((one) => one.key === key)?.generation ?? null;
    return { site: relative(site), version };
  });
  const { generation, previous, undone } = rollout.members.find((one) => one.key === key) ?? {};
  const { cause, isUrgent } = rollout;
  if (generation !== undefined && previous === generation)
    return { isUrgent: cause === 'rollback' ? isUrgent : undefined, undone, pins };
  const waves = wavePolicyOf(rollout) && (rollout.progress.isComplete ? 'complete' : 'running');
  const released = findReleasedSites(rollout)?.map(relative);
  return { released, waves, isUrgent, undone, pins } satisfies RolloutOrders;
}

/** Undefined if the version has been released to all sites. */
export function findReleasedSites(rollout: RolloutRecord): readonly string[] | undefined {
  const { halt, isComplete, released, switched = [] } = rollout.progress;
  if (halt || rollout.isPaused) return switched;
  if (!wavePolicyOf(rollout) || isComplete) return undefined;
  if (released.at(-1)?.wave.name === REMAINING_WAVE) return undefined;
  return released.flatMap(({ sites }) => sites);
}

interface SplitOrders {
  readonly byChild: ReadonlyMap<string, RolloutOrders>;
  /** Shared by all children that the orders do not name. Each placement reads it. */
  readonly others: RolloutOrders;
}

const splitByOrders = new WeakMap<RolloutOrders, SplitOrders>();

/** The part of the orders that concerns one child, with paths relative to that child. */
export function ordersForChild(orders: RolloutOrders, child: string): RolloutOrders {
  let split = splitByOrders.get(orders);
  if (!split) {
    split = splitOrders(orders);
    splitByOrders.set(orders, split);
  }
  return split.byChild.get(child) ?? split.others;
}

function splitOrders(orders: RolloutOrders): SplitOrders {
  const blank = (): RolloutOrders => ({
    ...orders,
    released: orders.released && [],
    pins: undefined,
  });
  const all = new Map<string, RolloutOrders>();
  const locate = (path: string) => {
    const [name, below] = splitSitePath(path);
    const own = all.get(name) ?? blank();
    all.set(name, own);
    return { own, below };
  };
  for (const { below, own } of orders.released?.map(locate) ?? []) own.released?.push(below);
  for (const pin of orders.pins ?? []) {
    const { below, own } = locate(pin.site);
    own.pins = [...(own.pins ?? []), { ...pin, site: below }];
  }
  return { byChild: all, others: blank() };
}

/** What the orders mean for the own nodes of the cluster that has them. */
export function activationIn(orders = NO_ORDERS): SentAssignment['activation'] {
  const own = ordersForChild(orders, OWN_NODES);
  if (own.released?.length === 0 || own.pins) return 'held';
  return own.isUrgent && 'now';
}

/** The pinned sites in a cluster's orders. Its own pin arrives as undoing all later versions. */
export function pinnedSitesIn({ pins = [], undone }: RolloutOrders = NO_ORDERS): string[] {
  return undone?.last === Number.MAX_SAFE_INTEGER ? [OWN_NODES] : pins.map(({ site }) => site);
}

export function pinOfChild(state: OrchestratorState, service: ServiceRecord, child: string) {
  return ordersForChild(ordersOf(state, service), child).pins?.find(({ site }) => site === '');
}

/** The cluster that runs the instance or has to run it. Empty for the own nodes. */
export function clusterOfInstance(state: OrchestratorState, { child, place }: InstanceRecord) {
  return pathOfChild(state, child ?? place);
}

/** The generation that sites keep running until the current one is released to them, or 0. */
export function previousGenerationOf(state: OrchestratorState, service: ServiceRecord): number {
  if (service.owner === 'parent') return lastWorking(service)?.generation ?? 0;
  return rolloutOf(state, service)?.members.find(({ key }) => key === service.key)?.previous ?? 0;
}

/** Whether waves judge the version here. A site still judges it for its own nodes. */
export function isInWaves(state: OrchestratorState, service: ServiceRecord): boolean {
  if (!ordersOf(state, service).waves || isLagging(service)) return false;
  if (service.owner === 'user') return true;
  return state.instancesOf(service.key).some((one) => clusterOfInstance(state, one) !== '');
}

/**
 * The generation for a new instance on the declaring orchestrator's own nodes, while the current
 * one has not been released to them. Null if they must not run the service.
 */
export function keptOwnGeneration(state: OrchestratorState, service: ServiceRecord) {
  if (service.owner === 'parent' || activationIn(ordersOf(state, service)) !== 'held')
    return undefined;
  if (service.pendingSwitch || ownGenerationOf(state, service) !== undefined) return undefined;
  const { ownFallback } = rolloutOf(state, service) ?? {};
  const { generation = previousGenerationOf(state, service) } =
    ownFallback?.find(({ key }) => key === service.key) ?? {};
  const spec = service.specs.get(generation);
  return spec && !isAbsent(spec) ? generation : null;
}

/** Whether the place stays on a version of the application that does not have the service. */
export function isOmittedAt(state: OrchestratorState, service: ServiceRecord, place: string) {
  if (pathOfChild(state, place) === '') return keptOwnGeneration(state, service) === null;
  return pinOfChild(state, service, place)?.version === null;
}

/**
 * Adds the children whose pin omits the service, and would stop each instance that is placed there.
 * Only a held region has such a pin for a service with a fixed number of replicas.
 */
export function excludeOmittingChildren(
  state: OrchestratorState,
  serviceKey: string,
  excluded: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const service = state.services.get(serviceKey);
  if (!service?.parentOrders?.pins?.some(({ version }) => version === null)) return excluded;
  const all = new Map(excluded);
  for (const child of state.children.keys())
    if (isOmittedAt(state, service, child)) all.set(child, 'is pinned to a version without it');
  return all;
}
