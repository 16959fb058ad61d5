/**
 * Quotas for services with one instance per place. New nodes add instances without a request, even
 * in partitioned clusters. An instance on a cluster therefore has a share, like that of a
 * self-organising service: the number of copies that the cluster may run
 * (quota/copies-need-allowance). The cluster reports how many it wants, and divides its share among
 * its own children in the same way.
 */

import type { ServicePlan } from '../../services/reconcile/core/service-plan.ts';
import { confirmShares, mostCopiesOf } from '../../services/self-organising/core/shares.ts';
import { must } from '../base/assert.ts';
import { namespaceOf } from '../base/namespaces.ts';
import { countFitting, explainScarcity } from '../capacity/quota-use.ts';
import type { InstanceReport } from '../model/messages/messages.ts';
import { isForEachPlace, OWN_NODES } from '../model/spec/replica-count.ts';
import type { Decision } from '../orchestrator/state/commands.ts';
import type { InstanceRecord, ServiceRecord } from '../orchestrator/state/records.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';
import type { ViewContext } from '../orchestrator/views/views.ts';
import {
  countCopies,
  countedInstances,
  countReserved,
  instancesAtOwnSite,
  predecessorOf,
  quotaOf,
  useOf,
  useOfCopy,
} from './namespace-use.ts';

/** Whether the service has one instance per place, and a quota limits their number. */
export function hasLimitedCopies(state: OrchestratorState, service: ServiceRecord): boolean {
  if (!isForEachPlace(must(service.specs.get(service.generation), 'present spec'))) return false;
  if (service.owner === 'parent') return service.allowedCopies !== undefined;
  const { cpu, disk, instances, memory } = quotaOf(state, namespaceOf(service.key)) ?? {};
  return (cpu ?? memory ?? disk ?? instances) !== undefined;
}

/** How many more copies the service may have. */
export function countFreeCopies(state: OrchestratorState, service: ServiceRecord): number {
  if (!hasLimitedCopies(state, service)) return Infinity;
  if (service.allowedCopies !== undefined)
    return Math.max(0, service.allowedCopies - countCopies(state, service));
  const namespace = namespaceOf(service.key);
  const quota = must(quotaOf(state, namespace), 'a quota');
  return countFitting(quota, useOf(state, namespace), useOfCopy(state, service));
}

/**
 * Whether applying the decision would exceed the quota (quota/never-exceeded). A request or another
 * decision may have used up the quota since the round was decided.
 */
export function exceedsQuota(state: OrchestratorState, decision: Decision): boolean {
  if (decision.do === 'create') {
    const service = state.services.get(decision.service);
    if (!service || predecessorOf(state, decision) || isCounted(state, service, decision.place))
      return false;
    return countFreeCopies(state, service) < 1;
  }
  if (decision.do !== 'setShare' || decision.isReported) return false;
  const instance = state.instances.get(decision.instance);
  if (!instance || predecessorOf(state, instance)) return false;
  const service = must(state.services.get(instance.service), 'a service');
  return (decision.share ?? 0) - mostCopiesOf(instance) > countFreeCopies(state, service);
}

/** Whether the quota already counts the place, so that a new instance there needs no more. */
export function isCounted(
  state: OrchestratorState,
  service: ServiceRecord,
  place: string | undefined,
): boolean {
  if (isReserved(service, place)) return true;
  return place === OWN_NODES && instancesAtOwnSite(state, service.key).length > 0;
}

function isReserved({ reservedPlaces }: ServiceRecord, place: string | undefined): boolean {
  return place !== undefined && reservedPlaces?.includes(place) === true;
}

/**
 * Reserves quota for the replacement of an instance that a stop-first update is stopping, so that
 * the replacement can start even if the namespace is over its quota (quota/stops-nothing).
 */
export function reservePlace(state: OrchestratorState, instance: InstanceRecord): void {
  const service = must(state.services.get(instance.service), 'a service');
  const place = instance.place ?? instance.child;
  if (place === null || !hasLimitedCopies(state, service) || isReserved(service, place)) return;
  if (state.successorOf(instance.id) || predecessorOf(state, instance)) return;
  if (place === OWN_NODES && instancesAtOwnSite(state, service.key).length > 1) return;
  service.reservedPlaces = [...(service.reservedPlaces ?? []), place];
}

export function releasePlace(service: ServiceRecord, place: string | undefined): void {
  if (!isReserved(service, place)) return;
  const others = service.reservedPlaces?.filter((one) => one !== place);
  service.reservedPlaces = others?.length ? others : undefined;
}

/**
 * Allows each cluster to run as many copies as it asks for, granting at most `free` additional
 * copies in total.
 */
export function adjustAllowedCopies(plan: ServicePlan, free: number): void {
  const { observations, state } = plan.context;
  const isLimited = hasLimitedCopies(state, plan.service);
  let left = free;
  confirmShares(plan);
  for (const instance of plan.kept) {
    const { child, id, share: before } = instance;
    if (state.children.get(child ?? '')?.record.kind !== 'cluster' || plan.stopped.has(id))
      continue;
    const { present = 0, wanted = before ?? 1 } = observations.reportOf(instance)?.copies ?? {};
    const counted = mostCopiesOf(instance);
    // If the cluster runs more copies than it was allowed, it created them before it learned of the
    // quota, so accept them (quota/stops-nothing).
    const isReported = present > counted || undefined;
    const most = isReported ? present : counted + left;
    const old = predecessorOf(state, instance);
    const limited = old ? (old.share ?? 1) : Math.max(1, Math.min(wanted, most));
    const share = isLimited ? limited : undefined;
    if (share === before) continue;
    if (isLimited && !old) left = Math.max(0, left - Math.max(0, limited - counted));
    plan.decisions.push({ do: 'setShare', instance: id, share, isReported });
  }
}

/** The key in `refusals` for the places that wait for a quota. */
export function waitingPlacesKey(service: string): string {
  return `places/${service}`;
}

/** Counts the service's present and wanted copies, both here and in the clusters below. */
export function copiesOf(
  service: ServiceRecord,
  context: ViewContext,
): NonNullable<InstanceReport['copies']> {
  const { observations, refusals, state } = context;
  const sum = (countOf: (instance: InstanceRecord) => number) =>
    countedInstances(state, service.key).reduce((all, instance) => all + countOf(instance), 0);
  const reported = (instance: InstanceRecord) => observations.reportOf(instance)?.copies;
  const presentOf = (one: InstanceRecord) =>
    Math.max(mostCopiesOf(one), reported(one)?.present ?? 0);
  const reserved = countReserved(state, service);
  const waiting = refusals.get(waitingPlacesKey(service.key))?.length ?? 0;
  return {
    present: reserved + sum(presentOf),
    wanted: reserved + waiting + sum((one) => Math.max(presentOf(one), reported(one)?.wanted ?? 0)),
  };
}

/**
 * Explains how many of the service's instances are waiting for quota. Returns an empty string if
 * none is.
 */
export function explainWaitingCopies(service: ServiceRecord, context: ViewContext): string {
  const { state } = context;
  if (service.deleting || !hasLimitedCopies(state, service)) return '';
  const { present, wanted } = copiesOf(service, context);
  if (wanted <= present) return '';
  const waiting =
    wanted - present === 1 ? '1 instance is waiting' : `${wanted - present} instances are waiting`;
  if (service.owner === 'parent') return `${waiting} for the quota at the parent`;
  const namespace = namespaceOf(service.key);
  const quota = must(quotaOf(state, namespace), 'a quota');
  const scarcity = explainScarcity(quota, useOf(state, namespace), useOfCopy(state, service));
  return scarcity === null ? '' : `${waiting} for the quota of ${namespace}, ${scarcity}`;
}
