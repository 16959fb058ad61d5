/** The services of an application at one orchestrator, whether it declares them or its parent. */
import { must } from '../../../core/base/assert.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { isSamePlace } from '../../../core/model/spec/spec-change.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

export function currentSpecOf({ generation, key, specs }: ServiceRecord): ServiceSpec {
  return must(specs.get(generation), `current spec of ${key}`);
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

/** The current generation of each service that is part of the application, by its key. */
export function generationsOf(
  state: OrchestratorState,
  application: string,
): Record<string, number> {
  const services = state.servicesOfApplication(application).filter((one) => !isRemoved(one));
  return Object.fromEntries(services.map(({ generation, key }) => [key, generation]));
}

/** Whether the instance has another generation than the one that it should run here. */
export function isOutdatedInstance(state: OrchestratorState, instance: InstanceRecord): boolean {
  const wanted = state.assignmentOf(instance)?.generation;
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
  return siblingsOf(state, service)
    .filter((one) => isRemoved(one) && (one.versions?.at(-1)?.createdAtMs ?? 0) <= addedAtMs)
    .flatMap((one) => state.instancesOf(one.key))
    .flatMap(({ child }) => child ?? []);
}
