/** The services of an application at one orchestrator, whether it declares them or its parent. */

import { must } from '../../../core/base/assert.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { isSamePlace } from '../../../core/model/spec/spec-change.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { ownGenerationFor, ownGenerationOf } from '../../waves/core/own-release.ts';

export function currentSpecOf({ generation, key, specs }: ServiceRecord): ServiceSpec {
  return must(specs.get(generation), `current spec of ${key}`);
}

/** The spec that the own nodes should run. As at a site, the current one decides the count. */
export function ownSpecOf(state: OrchestratorState, service: ServiceRecord): ServiceSpec {
  const [current, generation] = [currentSpecOf(service), ownGenerationOf(state, service)];
  if (generation === undefined) return current;
  const spec = service.specs.get(generation) ?? absentSpecOf(current);
  return isForEachPlace(spec) ? spec : { ...spec, replicas: current.replicas };
}

/** The other services of the service's application. Empty if it belongs to none. */
export function siblingsOf(state: OrchestratorState, service: ServiceRecord): ServiceRecord[] {
  const { application } = service;
  if (application === undefined) return [];
  return state.servicesOfApplication(application).filter((one) => one !== service);
}

/** The instances on the child that belong to the other services of the application. */
export function siblingInstancesOn(
  state: OrchestratorState,
  { application, key }: ServiceRecord,
  child: string,
): InstanceRecord[] {
  if (application === undefined) return [];
  const isSibling = ({ service }: InstanceRecord) =>
    service !== key && state.services.get(service)?.application === application;
  return state.instancesOn(child).filter(isSibling);
}

/**
 * A condition on a member or an instance. Its results are cached under the identity of the
 * function, so it should be declared at the top level of its module.
 */
type Condition<Context, Subject> = (context: Context, subject: Subject) => unknown;

export interface StateContext {
  readonly state: OrchestratorState;
}

/**
 * Runs a query on all members of the service's application, or on the service alone if it belongs
 * to none. In rounds and reports, the members share one result.
 */
export function queryMembers<Context extends StateContext, Result>(
  context: Context,
  service: ServiceRecord,
  query: (context: Context, members: readonly ServiceRecord[]) => Result,
): Result {
  const { state } = context;
  const { application, deleting } = service;
  if (application === undefined || deleting)
    return query(context, [service, ...siblingsOf(state, service)]);
  return state.cache.get(query, application, () =>
    query(context, state.servicesOfApplication(application)),
  );
}

/**
 * The members of the service's application that meet the condition, including the service itself
 * unless it is being deleted. Empty if it belongs to no application. Prefer this to `siblingsOf` in
 * rounds and reports, where it examines the members once for all of them.
 */
export function filterMembers<Context extends StateContext>(
  context: Context,
  { application }: ServiceRecord,
  condition: Condition<Context, ServiceRecord>,
): readonly ServiceRecord[] {
  const { state } = context;
  if (application === undefined) return [];
  return state.cache.get(condition, application, () =>
    state.servicesOfApplication(application).filter((one) => condition(context, one)),
  );
}

export function someSibling<Context extends StateContext>(
  context: Context,
  service: ServiceRecord,
  condition: Condition<Context, ServiceRecord>,
): boolean {
  return filterMembers(context, service, condition).some((one) => one !== service);
}

/** Whether the service or another member of its application meets the condition. */
export function someMember<Context extends StateContext>(
  context: Context,
  service: ServiceRecord,
  condition: Condition<Context, ServiceRecord>,
): boolean {
  return !!condition(context, service) || someSibling(context, service, condition);
}

/** Whether an instance of another member on the child meets the condition. */
export function someSiblingOn<Context extends StateContext>(
  context: Context,
  { application, key }: ServiceRecord,
  child: string,
  condition: Condition<Context, InstanceRecord>,
): boolean {
  const { state } = context;
  if (application === undefined) return false;
  const isMatch = (one: InstanceRecord) =>
    state.services.get(one.service)?.application === application && condition(context, one);
  const members = state.cache.get(condition, `${application} ${child}`, () => {
    return new Set(state.instancesOn(child).flatMap((one) => (isMatch(one) ? one.service : [])));
  });
  return members.size > (members.has(key) ? 1 : 0);
}

/** Stops a service that joins an application which an operator has stopped here. */
export function inheritStop(state: OrchestratorState, service: ServiceRecord): void {
  const others = siblingsOf(state, service).filter(({ versions }) => versions !== undefined);
  if (others.every((one) => one.stop || isRemoved(one)))
    service.stop ??= others.find(({ stop }) => stop)?.stop;
}

/** Whether the service has to run on the same node as the rest of its application. */
export function isColocated(spec: ServiceSpec): boolean {
  return (
    spec.application !== undefined && !spec.application.isSpread && spec.replicas !== 'per-node'
  );
}

/**
 * Whether `sibling` belongs at a site that runs `service`. A member that only some sites have must
 * not keep the application from the others, which lack its values.
 */
export function sharesSite(
  state: OrchestratorState,
  service: ServiceRecord,
  sibling: ServiceRecord,
  site: string | null = null,
): boolean {
  const [own, other] = [currentSpecOf(service), currentSpecOf(sibling)];
  if (isForEachPlace(other) ? isSamePlace(own, other) : isColocated(other) && !isForEachPlace(own))
    return true;
  return state.instancesOn(site ?? '').some((one) => one.service === sibling.key);
}

/** Whether the current version of the service's application does not have the service. */
export function isRemoved(service: ServiceRecord): boolean {
  return isAbsent(currentSpecOf(service));
}

/** Whether the instance has another generation than the one that it should run here. */
export function isOutdatedInstance(state: OrchestratorState, instance: InstanceRecord): boolean {
  const wanted = state.assignmentOf(instance)?.generation ?? ownGenerationFor(state, instance);
  return instance.generation !== (wanted ?? state.services.get(instance.service)?.generation);
}

/**
 * The spec for a version in which the service is not part of its application. It keeps the
 * placement, so that it reaches the same sites, and needs no values, secrets or downloads.
 */
export function absentSpecOf(spec: ServiceSpec): ServiceSpec {
  const { blobs: _, sealed: __, siteTable: ___, ...rest } = spec;
  const application = { ...must(spec.application, 'an application'), isAbsent: true } as const;
  const volumes = spec.volumes.map(({ seed, ...volume }) => volume);
  return { ...rest, application, volumes, env: {}, files: [], publish: [], uses: [] };
}

/** The children that still run a member which was removed before the service had ever worked. */
export function findReplacedChildren(state: OrchestratorState, key: string): string[] {
  const service = state.services.get(key);
  if (!service || isRemoved(service)) return [];
  const addedAtMs =
    service.versions?.find(
      ({ generation, outcome }) => outcome === 'worked' && !isAbsent(service.specs.get(generation)),
    )?.createdAtMs ?? Number.POSITIVE_INFINITY;
  return filterMembers({ state }, service, isRemovedMember)
    .filter((one) => (one.versions?.at(-1)?.createdAtMs ?? 0) <= addedAtMs)
    .flatMap((one) => state.instancesOf(one.key))
    .flatMap(({ child }) => child ?? []);
}

function isRemovedMember(_: StateContext, service: ServiceRecord): boolean {
  return isRemoved(service);
}
