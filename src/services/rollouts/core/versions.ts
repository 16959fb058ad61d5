/**
 * The versions of a service. Each change of its program creates a version (`generation`), and the
 * numbers only increase. A rollback reuses an earlier version's spec in a new version.
 */

import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import {
  clampReplicas,
  isForEachPlace,
  replicasOf,
} from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { writeSpec } from '../../../core/model/spec/stored-spec.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VersionCause,
  VersionRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { RenderedRelease } from '../../../releases/core/lone-services.ts';
import { keepRelease } from '../../../releases/core/lone-services.ts';
import { releaseOfGeneration } from '../../../releases/core/numbers.ts';
import { assignedGeneration } from '../../../releases/core/site-record.ts';
import { withCurrentPriority } from '../../preemption/core/admission.ts';
import { recountReplicas } from '../../reconcile/core/assignments.ts';
import {
  explainOversized,
  missingContents,
  withoutUnshared,
} from '../../reconcile/core/contents.ts';
import { findRevertedSources, withRowsForRollback } from '../../values/core/rollouts.ts';
import { retainedGenerations } from '../../waves/core/records.ts';

interface NewVersion {
  readonly spec: ServiceSpec;
  readonly declared: ServiceSpec | undefined;
  readonly cause: VersionCause;
  readonly sameAs?: number | undefined;
  /** The version is a restart, or only has other values, secrets or configs. */
  readonly isSameRelease?: boolean;
  readonly atMs: number;
}

/**
 * Makes `version` the service's current version. The reconciler then replaces the instances of
 * earlier versions.
 */
export function addVersion(service: ServiceRecord, version: NewVersion, changes: Changes): void {
  if (service.specs.get(service.generation)?.update.rollback === 'manual')
    service.manualGeneration = service.generation;
  const since = service.sameReleaseSince ?? service.generation;
  const isSameRelease = version.isSameRelease || (version.sameAs ?? 0) >= since;
  service.sameReleaseSince = isSameRelease ? since : undefined;
  const wasAbsent = service.isArriving || isAbsent(service.specs.get(service.generation));
  service.isArriving = (wasAbsent && !isAbsent(version.spec)) || undefined;
  service.pendingSwitch = findPendingSwitch(service, version);
  service.generation = unusedGeneration(service);
  service.updatedBy = changes.actor;
  service.specs.set(service.generation, version.spec);
  service.declared = version.declared;
  noteVersion(service, version);
}

/** A site's rollbacks and its own restarts never wait for a switch (ADR 0026). */
function findPendingSwitch(
  { generation, owner, pendingSwitch, versions }: ServiceRecord,
  { cause, sameAs }: NewVersion,
): ServiceRecord['pendingSwitch'] {
  if (owner === 'user') return pendingSwitch; // see own-switches.ts
  if (!versions) return undefined;
  if (sameAs !== undefined) return cause === 'restart' ? pendingSwitch : undefined;
  return { from: pendingSwitch?.from ?? generation };
}

/** A number for a new spec. A cluster can hold a spec with a higher number than the current one. */
export function unusedGeneration({ specs }: ServiceRecord): number {
  return Math.max(...specs.keys()) + 1;
}

/** Adds the current generation to the version history, and drops the oldest entries. */
export function noteVersion(
  service: ServiceRecord,
  { cause, sameAs, declared, atMs }: Omit<NewVersion, 'spec'>,
): void {
  const versions = service.versions ?? [];
  const source = versions.find((version) => version.generation === sameAs);
  const outcome = source?.outcome === 'worked' ? 'worked' : 'open';
  const { generation } = service;
  const proof = source?.hasRunWithoutData && { hasRunWithoutData: true as const };
  // Each of a series of restarts refers to the same version, which the history can therefore keep.
  const origin = (cause === 'restart' && findRestarted(source)) || sameAs;
  const version = { generation, createdAtMs: atMs, cause, sameAs: origin, declared };
  service.versions = recentVersions(service, [...versions, { ...version, outcome, ...proof }]);
}

/** For a site's own restart: the generation that it has restarted. */
function findRestarted(version: VersionRecord | undefined): number | undefined {
  return version?.cause === 'restart' ? version.sameAs : undefined;
}

function recentVersions(service: ServiceRecord, versions: VersionRecord[]): VersionRecord[] {
  const returnsTo = lastWorking({ ...service, versions });
  const restarted = [versions.at(-1), returnsTo].map(findRestarted);
  let bytes = 0;
  const kept = versions.toReversed().filter((version, at) => {
    bytes += JSON.stringify(writeSpec(specOf(service, version))).length;
    const fits = at < limits.serviceVersions && bytes <= limits.serviceVersionsBytes;
    return fits || at === 0 || version === returnsTo || restarted.includes(version.generation);
  });
  return kept.toReversed();
}

export function versionOf(
  { versions }: ServiceRecord,
  generation: number,
): VersionRecord | undefined {
  return versions?.findLast((version) => version.generation === generation);
}

export function currentVersion(service: ServiceRecord): VersionRecord | undefined {
  return versionOf(service, service.generation);
}

export function specOf({ specs }: ServiceRecord, { generation }: VersionRecord): ServiceSpec {
  return must(specs.get(generation), `spec ${generation}`);
}

interface Return {
  /** Undefined if the release is older than all generations that are still stored. */
  readonly target: VersionRecord | undefined;
  /** For a person's rollback: the release with today's settings. It replaces the target's spec. */
  readonly rendered?: RenderedRelease;
  readonly cause: 'rollback' | 'failure';
  readonly atMs: number;
}

/** Creates a new version from the spec of an earlier one. */
export function returnTo(
  state: OrchestratorState,
  service: ServiceRecord,
  { target, rendered, cause, atMs }: Return,
  changes: Changes,
): void {
  keepRelease(state, service);
  const sameAs = target?.generation;
  const present = must(service.specs.get(service.generation), 'present spec');
  const isAdmitted = service.owner === 'user' && cause === 'rollback';
  // A rollback does not restore access that has been revoked (namespaces/owner-shares).
  const withSettings = (one: ServiceSpec) =>
    withSharingOf(present, isAdmitted ? one : withCurrentPriority(state, service, one));
  const { declared: written } = rendered ?? must(target, 'a target');
  const declared = written && withSettings(written);
  const earlier = rendered?.spec ?? withRowsForRollback(state, service, must(target, 'a target'));
  const assigned = service.specs.get(assignedGeneration(service)) ?? present;
  // A site leaves namespaces and the number of instances to the parent, which has declared them.
  const allowed =
    service.owner === 'parent'
      ? { ...withMaximumOf(assigned, earlier), replicas: present.replicas }
      : withoutUnshared(state, earlier);
  const spec = withSettings(allowed);
  if (service.owner === 'user') service.replicas = replicasAfterRollback(service, spec);
  const namespace = namespaceOf(service.service);
  const isUsable =
    declared &&
    missingContents(state, declared, namespace).length === 0 &&
    !explainOversized(state, declared, { namespace, user: service.key });
  const version = {
    spec,
    // If a config or secret has since been deleted or has grown too large, drop the references to
    // them. The service keeps the contents that are already in its spec.
    declared: isUsable ? declared : undefined,
    cause,
    sameAs,
    atMs,
  };
  addVersion(service, version, changes);
  if (service.owner === 'parent') recountReplicas(service);
  else service.revertedSources = findRevertedSources(state, spec);
  service.restartedAt = undefined; // instances of the earlier version may continue
  service.promoted = service.generation; // this version needs no trial
  service.updatedAtMs = atMs;
  dropUnusedSpecs(state, service);
  changes.changedServices.add(service.key);
}

/** A count that the user has set is not rolled back, unless `spec` is counted in another way. */
export function replicasAfterRollback(service: ServiceRecord, spec: ServiceSpec): number {
  const present = must(service.specs.get(service.generation), 'present spec');
  if (isForEachPlace(present) || isForEachPlace(spec)) return replicasOf(spec);
  if (spec.selfOrganising) return clampReplicas(spec.selfOrganising, service.replicas);
  if (spec.autoscale) return Math.min(service.replicas || 1, spec.autoscale.max);
  return present.autoscale ? replicasOf(spec) : service.replicas;
}

/** Keeps an earlier spec within the number of instances that the parent's quota has counted. */
export function withMaximumOf({ autoscale }: ServiceSpec, spec: ServiceSpec): ServiceSpec {
  if (!spec.autoscale) return spec;
  const max = autoscale?.max ?? 1;
  return { ...spec, autoscale: { ...spec.autoscale, min: Math.min(spec.autoscale.min, max), max } };
}

export function withSharingOf({ sharedWith }: ServiceSpec, spec: ServiceSpec): ServiceSpec {
  return isEqual(sharedWith, spec.sharedWith) ? spec : { ...spec, sharedWith };
}

/** Applies the leader's verdict on the current version, unless there is a newer one. */
export function applyVerdict(
  state: OrchestratorState,
  decision: Extract<Decision, { do: 'completeVersion' | 'failVersion' }>,
  atMs: number,
  changes: Changes,
): void {
  const service = state.services.get(decision.service);
  const version = service && currentVersion(service);
  if (!service || service.generation !== decision.generation || version?.outcome !== 'open') return;
  if (decision.do === 'completeVersion') {
    version.outcome = 'worked';
    // A rollout can complete without the own nodes, which still wait for their window.
    if (service.owner === 'parent') service.pendingSwitch = undefined;
    if (decision.hasRunWithoutData) version.hasRunWithoutData = true;
    changes.changedServices.add(service.key);
    return;
  }
  const target = versionOf(service, decision.to ?? 0) ?? lastWorking(service);
  if (!target) return;
  version.outcome = 'failed';
  version.reason = decision.reason;
  const numberOf = (one: VersionRecord) => releaseOfGeneration(state, service, one.generation);
  const said = `version ${numberOf(version)} failed: ${decision.reason}`;
  changes.event(
    `service/${service.key}`,
    `${said}; rolling back to version ${numberOf(target)}`,
    'warning',
  );
  returnTo(state, service, { target, cause: 'failure', atMs }, changes);
}

/**
 * Whether a failure must halt instead of rolling back. That is also the case if the rollback would
 * cross an earlier version with `update.rollback: manual`, whose migration may have run.
 */
export function isRollbackManual(service: ServiceRecord): boolean {
  const { generation, manualGeneration = 0, specs } = service;
  if (specs.get(generation)?.update.rollback === 'manual') return true;
  const isOpen = currentVersion(service)?.outcome === 'open';
  return isOpen && manualGeneration > (lastWorking(service)?.generation ?? 0);
}

/** The version to which a failed update rolls back. */
export function lastWorking({ versions, generation }: ServiceRecord): VersionRecord | undefined {
  return versions?.findLast(
    (version) => version.outcome === 'worked' && version.generation !== generation,
  );
}

/** Removes specs that no version or instance refers to any more. */
export function dropUnusedSpecs(state: OrchestratorState, service: ServiceRecord): void {
  if (service.specs.size === 1) return;
  const used = new Set([
    service.generation,
    assignedGeneration(service),
    service.pendingSwitch?.from,
  ]);
  for (const { generation } of service.assignments?.values() ?? []) used.add(generation);
  for (const { generation } of state.instancesOf(service.key)) used.add(generation);
  for (const { generation } of service.versions ?? []) used.add(generation);
  for (const generation of retainedGenerations(state, service)) used.add(generation);
  for (const generation of service.specs.keys())
    if (!used.has(generation)) service.specs.delete(generation);
}

/**
 * Returns the instances that this one replaces, including stopping ones. In a cluster, these can
 * belong to another assignment, which has two instances while it moves.
 */
export function replacedInstances(
  state: OrchestratorState,
  instance: InstanceRecord,
): readonly InstanceRecord[] {
  const old = state.instances.get(instance.replaces ?? '');
  if (old) return [old];
  const assignment = state.assignmentOf(instance)?.replaces;
  return assignment === undefined ? [] : state.instancesOfAssignment(assignment);
}

/** Whether the version is the automatic rollback of a failed one, here or further up the tree. */
export function isFallback(version: VersionRecord | undefined): boolean {
  return version?.cause === 'failure' || version?.isParentFallback === true;
}

/** Whether the version returns to an earlier one, or is a site's own restart of such a version. */
export function isRollback(service: ServiceRecord, generation: number): boolean {
  const { cause, sameAs } = versionOf(service, generation) ?? {};
  return sameAs !== undefined && (cause !== 'restart' || isRollback(service, sameAs));
}

/** Whether the current version replaces one that worked, and has not yet proved itself. */
export function isOnTrial(service: ServiceRecord): boolean {
  return currentVersion(service)?.outcome === 'open' && lastWorking(service) !== undefined;
}
