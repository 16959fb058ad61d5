/** Requests for services and their instances. */

import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { fullName, namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { ok } from '../../../core/base/result.ts';
import { CANCELLED } from '../../../core/model/messages/live-migration.ts';
import type { RequestRefusal, ServiceRequest } from '../../../core/model/requests.ts';
import { findDependencyCycle, startDependenciesOf } from '../../../core/model/spec/lifecycle.ts';
import {
  clampReplicas,
  isForEachPlace,
  replicasOf,
} from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import {
  describeDisplacedSite,
  findTakenPort,
  findUnshared,
} from '../../../core/orchestrator/access/namespace-borders.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import {
  describeTarget,
  type InstanceRecord,
  type MigrationTarget,
  MOVE_TIMEOUT_MS,
  type ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  type StorageBudget,
  storedSizeOfResource,
  storedSizeOfVersion,
} from '../../../core/quotas/storage-budget.ts';
import { declareBackups, readDeclaration } from '../../../data/core/backup-orders.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { describeUnsharedVolume } from '../../../data/core/shared-volumes.ts';
import { explainTooManyVolumes } from '../../../data/core/volume-counts.ts';
import { forgetHistory } from '../../../releases/core/history.ts';
import { compareRestoredContents } from '../../../releases/core/lone-services.ts';
import { currentSpecOf, isColocated, siblingsOf } from '../../applications/core/members.ts';
import { retainVolumes, takeVolumes } from '../../applications/core/ownership.ts';
import { explainExcessPorts } from '../../connections/core/port-admission.ts';
import {
  cancelTransfer,
  endLiveMove,
  liveMoveObstacle,
} from '../../live-migration/core/live-move-requests.ts';
import { noteVersion } from '../../rollouts/core/versions.ts';
import { refuseGrowth, sizeOfSpec } from '../../scheduling/core/assignment-sizes.ts';
import { migrateWithData } from '../../volume-moves/core/queue.ts';
import { stopDeletedInstances } from './apply-decision.ts';
import {
  explainMissing,
  explainOversized,
  missingContents,
  resourcesUsedBy,
  withContents,
} from './contents.ts';
import {
  addService,
  changeService,
  findOwnService,
  finishService,
  markDeleting,
} from './services.ts';

export const applyService: RequestHandler<'applyService'> = (state, request, changes, atMs) => {
  const result = checkServices(state, [request]) ?? storeService(state, request, changes, atMs);
  const service = result.ok && findOwnService(state, request.name);
  if (service) declareBackups(state, [service], readDeclaration([request]), changes);
  return result;
};

/** Applies a service that `checkServices` has accepted. */
export const storeService: RequestHandler<'applyService'> = (state, request, changes, atMs) => {
  const { name, labels, spec } = request;
  const service = findOwnService(state, name);
  const replicas = replicasAfter(service, spec);
  if (!service) {
    stopDeletedInstances(state, name, atMs, changes);
    forgetHistory(state, `service/${name}`);
    const added = addService(state, {
      key: name,
      service: name,
      owner: 'user',
      labels,
      spec,
      atMs,
    });
    added.replicas = replicas;
    takeVolumes(state, name, spec);
    noteVersion(added, { declared: added.declared, cause: 'apply', atMs });
    configsChanged(spec, changes);
    changes.changedServices.add(name);
    changes.event(
      `service/${name}`,
      typeof spec.replicas === 'string'
        ? `created, one instance ${spec.replicas.replace('-', ' ')}`
        : `created with ${replicas} ${replicas === 1 ? 'replica' : 'replicas'}`,
    );
    return ok({ effect: 'created', name });
  }
  const declared = service.declared ?? must(service.specs.get(service.generation), 'present spec');
  const scaled = service.replicas !== replicas;
  const withoutCount = (one: ServiceSpec) => (isForEachPlace(one) ? one : { ...one, replicas: 0 });
  const isSame =
    isEqual(withoutCount(declared), withoutCount(spec)) &&
    !compareRestoredContents(state, service, { declared: spec, next: state });
  if (isSame && !scaled && isEqual(service.labels, labels))
    return ok({ effect: 'unchanged', name });
  takeVolumes(state, name, spec);
  service.labels = labels;
  service.replicas = replicas;
  configsChanged(declared, changes);
  configsChanged(spec, changes);
  changeService(state, service, spec, atMs, changes);
  service.updatedAtMs = atMs;
  if (scaled) {
    service.scaledBy = changes.actor;
    changes.event(`service/${name}`, `scaled to ${replicas}`);
  }
  return ok({ effect: 'changed', name });
};

/** Returns a refusal if the services cannot be applied together, or null if they can. */
export function checkServices(
  state: OrchestratorState,
  requests: readonly ServiceRequest[],
): RequestResult | null {
  let [instances, services] = [wantedInstances(state), state.services.size];
  for (const { name, spec } of requests) {
    const service = findOwnService(state, name);
    instances += replicasAfter(service, spec) - (service?.replicas ?? 0);
    if (!state.services.has(name)) services += 1;
  }
  if (instances > limits.instances)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.instances} instances`,
    );
  if (services > Math.max(limits.services, state.services.size))
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.services} services`,
    );
  const tooManyVolumes = explainTooManyVolumes(state, requests);
  if (tooManyVolumes !== null) return refuseRequest('limit_reached', tooManyVolumes);
  const specs = new Map(requests.map(({ name, spec }) => [name, spec]));
  const excess = explainExcessPorts(state, specs);
  if (excess !== undefined) return refuseRequest('limit_reached', excess);
  for (const request of requests) {
    const refusal = checkService(state, request, specs);
    if (refusal) return refusal;
  }
  return null;
}

/** `pending` has the specs that are applied together with this one, including its own. */
function checkService(
  state: OrchestratorState,
  { name, spec }: ServiceRequest,
  pending: ReadonlyMap<string, ServiceSpec>,
): RequestResult | null {
  const unshared = describeUnsharedVolume(state, name, spec);
  if (unshared !== null) return refuseRequest('conflict', unshared);
  const namespace = namespaceOf(name);
  const cycle = findDependencyCycle(shortName(name), (short) => {
    const full = fullName(short, namespace);
    const other = findOwnService(state, full);
    return startDependenciesOf(pending.get(full) ?? other?.specs.get(other.generation) ?? {});
  });
  if (cycle)
    return refuseRequest(
      'conflict',
      `spec.dependsOn forms a cycle: ${cycle.join(' -> ')}; remove one of these dependencies first`,
    );
  const taken = findTakenPort(state, spec, namespace);
  if (taken !== undefined)
    return refuseRequest(
      'conflict',
      `another namespace publishes ${taken}; choose another port or host`,
    );
  const displaced = describeDisplacedSite(state, name, pending);
  if (displaced !== undefined) return refuseRequest('conflict', displaced);
  const missing = [
    ...missingContents(state, spec, namespace),
    ...findUnshared(state, 'Service', spec, namespace),
  ];
  if (missing.length > 0)
    return refuseRequest('conflict', explainMissing(`service ${name}`, missing));
  return null;
}

/**
 * Checks services that change together. Call this before anything builds their complete specs, such
 * as the check of a quota.
 */
export function refuseOversized(
  state: OrchestratorState,
  requests: readonly ServiceRequest[],
  budget: StorageBudget,
): RequestRefusal | null {
  const sizes = new Map<ServiceRecord, number>();
  for (const { labels, name, spec } of requests) {
    const namespace = namespaceOf(name);
    const what = explainOversized(state, spec, { namespace, user: `service ${name}` });
    if (what) return { code: 'conflict', what, details: [] };
    const service = findOwnService(state, name);
    const complete = withContents(state, spec, namespace);
    if (service) sizes.set(service, sizeOfSpec(complete));
    const isUnchanged =
      service &&
      isEqual(
        [labels, spec, complete],
        [service.labels, service.declared ?? currentSpecOf(service), currentSpecOf(service)],
      );
    if (isUnchanged) continue;
    const labelBytes = storedSizeOfResource({ labels, spec: null });
    const refusal = budget.reserve(
      labelBytes + storedSizeOfVersion(complete, spec),
      service &&
        storedSizeOfResource({ labels: service.labels, spec: null }) +
          storedSizeOfVersion(currentSpecOf(service), service.declared),
    );
    if (refusal) return refusal;
  }
  return refuseGrowth(state, sizes);
}

export const deleteService: RequestHandler<'deleteService'> = (state, { name }, changes) => {
  const service = state.services.get(name);
  if (service?.owner !== 'user') return refuseRequest('not_found', `service ${name}`);
  if (service.deleting) return ok({ effect: 'unchanged', name });
  markDeleting(service, changes);
  retainVolumes(state, service);
  configsChanged(service.declared, changes);
  finishService(state, service.key, changes);
  return ok({ effect: 'deleted', name });
};

/**
 * Returns the service's instance count after `spec` is applied. A service that scales itself keeps
 * its current count, within its bounds, so the spec only sets the initial count.
 */
export function replicasAfter(service: ServiceRecord | undefined, spec: ServiceSpec): number {
  const { autoscale, selfOrganising } = spec;
  if (autoscale && !isForEachPlace(spec)) return Math.min(service?.replicas || 1, autoscale.max);
  if (!selfOrganising) return replicasOf(spec);
  const present = service?.specs.get(service.generation);
  const replicas = service && present?.selfOrganising ? service.replicas : replicasOf(spec);
  return clampReplicas(selfOrganising, replicas);
}

/**
 * Marks the resources that the spec uses as changed, because their views list the services that use
 * them.
 */
function configsChanged(spec: ServiceSpec | undefined, changes: Changes): void {
  if (spec) for (const resource of resourcesUsedBy(spec)) changes.changedResources.add(resource);
}

export const scaleService: RequestHandler<'scaleService'> = (
  state,
  { name, replicas },
  changes,
  atMs,
) => {
  const service = findOwnService(state, name);
  if (!service) return refuseRequest('not_found', `service ${name}`);
  const {
    autoscale,
    replicas: declared,
    selfOrganising,
  } = must(service.specs.get(service.generation), 'present spec');
  if (autoscale)
    return refuseRequest(
      'conflict',
      `service ${name} scales with its load; change spec.autoscale.min or max and apply it`,
    );
  if (selfOrganising && replicas !== clampReplicas(selfOrganising, replicas))
    return refuseRequest(
      'conflict',
      `service ${name} has ${selfOrganising.min} to ${selfOrganising.max} instances and scales itself; change spec.selfOrganising and apply it`,
    );
  if (typeof declared === 'string')
    return refuseRequest(
      'conflict',
      `service ${name} runs once ${declared.replace('-', ' ')}; to run a fixed number, apply it with replicas: ${replicas}`,
    );
  if (service.replicas === replicas) return ok({ effect: 'unchanged', name });
  if (wantedInstances(state) - service.replicas + replicas > limits.instances)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.instances} instances`,
    );
  changes.event(`service/${name}`, `scaled from ${service.replicas} to ${replicas}`);
  service.replicas = replicas;
  service.scaledBy = changes.actor;
  service.updatedAtMs = atMs;
  changes.changedServices.add(name);
  return ok({ effect: 'changed', name });
};

export const wakeService: RequestHandler<'wakeService'> = (
  state,
  { name, near },
  changes,
  atMs,
) => {
  const service = findOwnService(state, name);
  if (!service) return refuseRequest('not_found', `service ${name}`);
  const { selfOrganising } = must(service.specs.get(service.generation), 'present spec');
  if (selfOrganising === undefined || service.replicas > 0)
    return ok({ effect: 'unchanged', name });
  if (wantedInstances(state) >= limits.instances)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.instances} instances`,
    );
  changes.event(`service/${name}`, 'starting an instance because a user requested the service');
  service.replicas = 1;
  service.awaited = { cause: 'demand', near, withinKm: null };
  service.updatedAtMs = atMs;
  changes.changedServices.add(name);
  return ok({ effect: 'changed', name });
};

export const migrateInstance: RequestHandler<'migrateInstance'> = (
  state,
  request,
  changes,
  atMs,
) => {
  const instance = state.instances.get(request.instance);
  if (!instance || instance.leaving !== null)
    return refuseRequest('not_found', `instance ${request.instance}`);
  if (instance.child === null)
    return refuseRequest(
      'conflict',
      `instance ${instance.id} has not been placed yet, so it cannot move`,
    );
  const target: MigrationTarget = { cluster: request.cluster ?? null, node: request.node ?? null };
  if (target.cluster !== null && !state.children.has(target.cluster))
    return refuseRequest('not_found', `site ${target.cluster}`);
  const { placement, replicas } = state.specOf(instance);
  if (replicas === 'per-node')
    return refuseRequest(
      'conflict',
      `instance ${instance.id} runs on every node, so it cannot move`,
    );
  if (isBoundToData(state, instance) || instance.awaitsData)
    return request.live
      ? refuseRequest('conflict', `instance ${instance.id} has data; migrate it without --live`)
      : migrateWithData(state, { instance, wanted: target }, changes, atMs);
  if (instance.isStaging)
    return refuseRequest('conflict', `instance ${instance.id} has not started, so it cannot move`);
  const { application } = state.specOf(instance);
  const service = must(state.services.get(instance.service), 'a service');
  if (isColocated(state.specOf(instance)) && siblingsOf(state, service).length > 0)
    return refuseRequest(
      'conflict',
      `instance ${instance.id} stays with application ${application?.name}; to move all of it, drain ${instance.child}`,
    );
  const isAnywhere = target.cluster === null && target.node === null;
  // The first node of a site usually has the site's name.
  const isAtSite = state.children.get(instance.child ?? '')?.record.kind === 'cluster';
  if (isAnywhere && [placement.node, isAtSite && placement.cluster].includes(instance.child))
    return refuseRequest(
      'conflict',
      `instance ${instance.id} may run only on ${instance.child}, according to its service's spec.placement`,
    );
  const isThere =
    [target.cluster, target.node].includes(instance.child) &&
    (target.cluster === null || target.node === null);
  if (isThere && !request.live) return stayThere(state, instance, changes);
  const obstacle = request.live ? liveMoveObstacle(state, instance, isThere) : null;
  if (obstacle !== null)
    return refuseRequest(
      'conflict',
      `instance ${instance.id} cannot be live-migrated: it ${obstacle}`,
    );
  if (instance.move?.live || instance.migration)
    return refuseRequest(
      'conflict',
      `instance ${instance.id} is being live-migrated; try again afterwards`,
    );
  const live = request.live ? 'requested' : undefined;
  const deadlineMs = atMs + MOVE_TIMEOUT_MS;
  state.setMove(instance, { target, deadlineMs, actor: changes.actor, live });
  if (live) instance.lastMigration = undefined;
  changes.changedServices.add(instance.service);
  changes.changedInstances.add(instance.id);
  changes.event(
    `instance/${instance.id}`,
    `moves ${live ? 'live ' : ''}to ${describeTarget(target)}`,
  );
  return ok({ effect: 'changed', name: instance.id });
};

/**
 * Handles a request to move an instance to where it already is, by cancelling any move in progress.
 */
function stayThere(
  state: OrchestratorState,
  instance: InstanceRecord,
  changes: Changes,
): RequestResult {
  if (instance.move === null) return ok({ effect: 'unchanged', name: instance.id });
  if (instance.move.live === 'switched')
    return refuseRequest('conflict', `the virtual machine of ${instance.id} has already moved`);
  if (instance.move.live === 'transferring') {
    cancelTransfer(state, instance, changes);
    return ok({ effect: 'changed', name: instance.id });
  }
  if (instance.move.live) endLiveMove(state, instance, CANCELLED, changes);
  state.setMove(instance, null);
  changes.changedServices.add(instance.service);
  changes.changedInstances.add(instance.id);
  changes.event(`instance/${instance.id}`, `stays on ${instance.child}: the move was cancelled`);
  return ok({ effect: 'changed', name: instance.id });
}

function wantedInstances(state: OrchestratorState): number {
  let count = 0;
  for (const service of state.services.values()) if (!service.deleting) count += service.replicas;
  return count;
}
