/**
 * Adds, changes and removes services, for requests of users and for the desired state of the
 * parent.
 */

import { must } from '../../../core/base/assert.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { fullName, namespaceOf } from '../../../core/base/namespaces.ts';
import { parentKey, splitServiceKey } from '../../../core/base/parent-key.ts';
import { isForEachPlace, replicasOf } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { changeOf } from '../../../core/model/spec/spec-change.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import {
  asAssigned,
  assignedVersion,
  type InstanceRecord,
  type ServiceRecord,
  sentGenerationOf,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { stopKeepersOf } from '../../../data/core/claims.ts';
import { ownerOfService } from '../../../data/core/volumes.ts';
import { keepRelease } from '../../../releases/core/lone-services.ts';
import { siblingInstancesOn } from '../../applications/core/members.ts';
import {
  addVersion,
  currentVersion,
  dropUnusedSpecs,
  isRollback,
} from '../../rollouts/core/versions.ts';
import { isWithheldFromAny } from '../../scheduling/core/confidential.ts';
import { noteSentSecrets } from '../../sites/core/sent-secrets.ts';
import { changeAtChild, isChangedElsewhere, pathOfChild } from '../../values/core/child-specs.ts';
import { withSharedTable } from '../../values/core/site-table.ts';
import { withContents } from './contents.ts';

/**
 * Adapts a parent's spec for a cluster. The number of instances follows from the assignments, so
 * scaling the service does not change this spec.
 */
export function specOfAssignment(spec: ServiceSpec): ServiceSpec {
  return typeof spec.replicas === 'string' ? spec : { ...spec, replicas: 1 };
}

/**
 * Looks up a locally declared service, ignoring those assigned by the parent and those being
 * deleted.
 */
export function findOwnService(state: OrchestratorState, name: string): ServiceRecord | undefined {
  const service = state.services.get(name);
  return service?.owner === 'user' && !service.deleting ? service : undefined;
}

/**
 * Adds a service. If a deleted service with the same key still has instances, the new record
 * replaces it and keeps only the specs of those instances, under their earlier generations.
 */
export function addService(
  state: OrchestratorState,
  init: Pick<ServiceRecord, 'key' | 'service' | 'owner' | 'labels'> & {
    spec: ServiceSpec;
    atMs: number;
  },
): ServiceRecord {
  const { key, service, owner, labels, spec: declared, atMs } = init;
  const spec = withContents(state, declared, namespaceOf(service));
  const deleted = state.services.get(key);
  const generation = (deleted?.generation ?? 0) + 1;
  const application = applicationKeyOf(key, spec);
  const added: ServiceRecord = {
    key,
    service,
    owner,
    assignments: owner === 'parent' ? new Map() : undefined,
    application,
    // A rollback can bring a member back (backups/policy-outlives-versions).
    backup: state.servicesOfApplication(application ?? '')[0]?.backup,
    labels,
    generation,
    firstGeneration: deleted && generation,
    replicas: replicasOf(spec),
    specs: new Map([...(deleted?.specs ?? []), [generation, spec]]),
    declared: spec === declared ? undefined : declared,
    createdAtMs: atMs,
    updatedAtMs: atMs,
    deleting: false,
  };
  added.stop = stopKeepersOf(state, ownerOfService(added), added).find(({ stop }) => stop)?.stop;
  state.addService(added);
  dropUnusedSpecs(state, added);
  return added;
}

/** The key of the application to which a service with this key and spec belongs, if any. */
export function applicationKeyOf(key: string, { application }: ServiceSpec): string | undefined {
  if (!application) return undefined;
  const { level, name: service } = splitServiceKey(key);
  const name = fullName(application.name, namespaceOf(service));
  return level === 0 ? name : parentKey(name, level);
}

/**
 * Changes the service to `declared`. If that affects the program, there is a new generation, and
 * the instances are replaced.
 */
export function changeService(
  state: OrchestratorState,
  service: ServiceRecord,
  declaredSpec: ServiceSpec,
  atMs: number,
  changes: Changes,
  complete = withContents(state, declaredSpec, namespaceOf(service.service)),
): void {
  const present = must(service.specs.get(service.generation), 'present spec');
  keepRelease(state, service);
  const spec = withSharedTable(complete, present);
  if (!spec.selfOrganising) service.moves = service.additions = service.awaited = undefined;
  if (!spec.autoscale) service.copies = service.lastCountChange = undefined;
  service.revertedSources = undefined;
  const declared = spec === declaredSpec ? undefined : declaredSpec;
  const change = changeOf(present, spec);
  // The change may be the remedy, so users whose move has failed get another attempt.
  if (change !== 'none') service.failedMoves = undefined;
  const isBarred =
    change === 'settings' && isWithheldFromAny(state, spec, { declared, key: service.key });
  if (change === 'instances' || isBarred) {
    const isSameRelease = declaredSpec === service.declared;
    addVersion(service, { spec, declared, cause: 'apply', isSameRelease, atMs }, changes);
  } else {
    service.declared = declared;
    const version = currentVersion(service);
    if (version) {
      version.declared = declared;
      version.cause = 'apply'; // the user wants this version now, whatever has failed before
    }
    if (change === 'settings') {
      changeSettings(state, service, spec, changes);
      changes.event(`service/${service.key}`, 'settings changed: its instances keep running');
    } else service.specs.set(service.generation, spec);
  }
  dropUnusedSpecs(state, service);
  changes.changedServices.add(service.key);
}

/** Applies new settings to the existing instances. */
export function changeSettings(
  state: OrchestratorState,
  service: ServiceRecord,
  spec: ServiceSpec,
  changes: Changes,
): void {
  service.specs.set(service.generation, spec);
  for (const instance of state.instancesOf(service.key)) {
    if (instance.generation === service.generation) reviseAssignment(state, instance, changes);
    if (instance.rollback) changes.changedInstances.add(instance.id); // waves/rollback-is-wanted
  }
}

/**
 * Sends the child the current spec of its instance. Earlier reports about the instance stay valid.
 */
export function reviseAssignment(
  state: OrchestratorState,
  instance: InstanceRecord,
  changes: Changes,
): void {
  if (instance.leaving !== null || instance.child === null) return;
  const member = must(state.children.get(instance.child), `child ${instance.child}`);
  member.version += 1;
  instance.revised = member.version;
  noteSentSecrets(state, member, state.specOf(asAssigned(instance)), levelOf(instance.id));
  changes.reassignedChildren.add(instance.child);
}

/** Moves the instance to a later generation with the same program, without restarting it. */
export function adoptInstance(
  state: OrchestratorState,
  instance: InstanceRecord,
  { generation, isUnsent }: Extract<Decision, { do: 'adopt' }>,
  changes: Changes,
): void {
  const service = must(state.services.get(instance.service), `service ${instance.service}`);
  const spec = service.specs.get(generation);
  if (!spec) return;
  const isRestart = instance.generation < (service.restartedAt ?? 0);
  const [before, path] = [state.specOf(instance), pathOfChild(state, instance.child)];
  const change = isRestart ? 'instances' : changeAtChild(before, spec, path);
  const isUnaffected = !isRestart && (isUnsent || isChangedElsewhere(before, spec, path));
  // A node has to learn of a rollback, because the instance may be waiting for a dependency.
  const isRolledBack = isRollback(service, generation) && !isRollback(service, instance.generation);
  instance.sentGeneration = isUnaffected ? sentGenerationOf(instance) : undefined;
  instance.skippedGenerations = findSkippedGenerations(service, instance, generation);
  instance.generation = generation;
  if (isUnaffected) return; // values/affected-sites-only
  instance.haltReason = instance.rollback = undefined;
  // A site that has rolled back needs the new number to try the same program again.
  const isOnCluster = state.children.get(instance.child ?? '')?.record.kind === 'cluster';
  if (change === 'none' && !isOnCluster && !isRolledBack) return;
  reviseAssignment(state, instance, changes);
  if (change !== 'instances' || instance.child === null) return;
  // The instance's copies keep serving users while the cluster replaces them one by one.
  if (!isForEachPlace(spec)) instance.updatedSince = assignedVersion(instance);
  // Ignore the cluster's earlier reports, because they describe the previous program
  // (reports/ignore-stale).
  else instance.since = assignedVersion(instance);
  // A site rolls back all changed members, and a fix for one of them makes it try them all again.
  // The earlier failures of the others must not count against the wave of that fix.
  for (const sibling of siblingInstancesOn(state, service, instance.child)) {
    if (sibling.haltReason === undefined || !sibling.orders?.waves) continue;
    sibling.haltReason = undefined;
    reviseAssignment(state, sibling, changes);
    sibling.since = assignedVersion(sibling);
  }
}

/** Only a service with secrets needs this list, for `withRowsForRollback`. */
function findSkippedGenerations(
  { specs, versions = [] }: ServiceRecord,
  { generation: before, skippedGenerations = [] }: InstanceRecord,
  after: number,
): readonly number[] | undefined {
  const hasSecrets = (one: number) =>
    (specs.get(one)?.sealed ?? specs.get(one)?.siteTable?.uses[0]) !== undefined;
  const skipped = versions
    .map(({ generation }) => generation)
    .filter((one) => skippedGenerations.includes(one) || (one > before && one < after))
    .filter(hasSecrets);
  return skipped.length > 0 ? skipped : undefined;
}

export function markDeleting(service: ServiceRecord, changes: Changes): void {
  service.deleting = true;
  service.deletedBy = changes.actor;
  // A service that is applied under the same name is a new one (reconcile/deleted-stays-deleted).
  if (service.owner === 'user') service.stop = undefined;
  changes.changedServices.add(service.key);
  // A site cannot tell whether its parent has deleted, moved or preempted the service.
  const message =
    service.owner === 'user' ? 'is being deleted' : 'is no longer assigned to this site';
  changes.event(`service/${service.key}`, message);
}

/** Removes an assignment that the parent has removed, once its last instance is gone. */
export function finishAssignment(state: OrchestratorState, id: string, changes: Changes): void {
  const assignment = state.serviceOfAssignment(id)?.assignments?.get(id);
  if (!assignment?.removal || state.instancesOfAssignment(id).length > 0) return;
  state.removeAssignment(id);
  changes.changedAssignments.add(id);
}

/** Removes a deleted service once its last instance is gone. */
export function finishService(state: OrchestratorState, key: string, changes: Changes): void {
  const service = must(state.services.get(key), `service ${key}`);
  if (state.instancesOf(key).length > 0) {
    dropUnusedSpecs(state, service);
    return;
  }
  if (!service.deleting) return;
  for (const keeper of stopKeepersOf(state, ownerOfService(service), service))
    keeper.stop = service.stop;
  // The node may still have to copy the application's last snapshot.
  if (service.owner === 'parent' && service.application !== undefined) {
    const { level, name } = splitServiceKey(service.application);
    for (const record of state.volumes.of(ownerOfService(service)))
      record.leftBy = `${name}.${level}`;
  }
  state.removeService(key);
  changes.removedServices.push(key);
  changes.changedServices.delete(key);
  changes.event(
    `service/${key}`,
    service.owner === 'user' ? 'is gone' : 'no longer runs at this site',
  );
}
