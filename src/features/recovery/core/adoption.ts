/**
 * Makes the restored records of a child's instances match what the child runs.
 *
 *  - restore/no-detour: An accepted child is never sent the version in the backup on its way to a
 *    version that was applied since, and an instance that already runs the wanted program stays.
 */

import { must } from '../../../core/base/assert.ts';
import { assignmentIdOf } from '../../../core/base/ids.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ChildState, InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { claimVolumes } from '../../../data/core/claims.ts';
import { findVolumeConflict } from '../../../data/core/volume-conflict.ts';
import { applyDecision } from '../../../services/reconcile/core/apply-decision.ts';
import { wantedCopies, wantedSpec } from '../../../services/reconcile/core/assignments.ts';
import { placeOfInstance } from '../../../services/reconcile/core/instance-place.ts';
import { reviseAssignment } from '../../../services/reconcile/core/services.ts';

/** An instance that a child runs, with the generation that it is recorded under. */
export type KeptInstance = Pick<InstanceRecord, 'id' | 'service' | 'generation'>;

export function newRecord({ generation, id, service }: KeptInstance, atMs: number): InstanceRecord {
  return {
    id,
    service,
    generation,
    createdAtMs: atMs,
    changedAtMs: atMs,
    child: null,
    since: 0,
    replaces: null,
    target: null,
    avoid: null,
    leaving: null,
    lost: false,
    move: null,
  };
}

export function adoptInstances(
  state: OrchestratorState,
  member: ChildState,
  kept: readonly KeptInstance[],
  changes: Changes,
  atMs: number,
): void {
  const child = member.record.name;
  const ids = new Set(kept.map(({ id }) => id));
  for (const instance of state.instancesOn(child))
    if (!ids.has(instance.id) || instance.leaving !== null) discard(state, instance, changes, atMs);
  for (const one of kept) {
    const known = state.instances.get(one.id);
    // Two children claim the same id, or one claims it for two services.
    if (known?.child && (known.child !== child || known.service !== one.service)) continue;
    if (known?.child === null) discard(state, known, changes, atMs);
    const instance = known?.child ? known : addInstance(state, member, one, atMs);
    if (!instance) continue;
    instance.generation = one.generation;
    instance.lost = false;
    instance.isStaging = instance.startsBeside = instance.isCommitted = undefined;
    instance.sentGeneration = instance.haltReason = instance.displaces = undefined;
    reviseAssignment(state, instance, changes);
    instance.since = member.version;
    claimVolumes(state, instance, atMs);
    changes.changedInstances.add(instance.id);
    changes.changedServices.add(instance.service);
  }
}

function addInstance(
  state: OrchestratorState,
  { record }: ChildState,
  kept: KeptInstance,
  atMs: number,
): InstanceRecord | null {
  const blank = newRecord(kept, atMs);
  const place = placeOfInstance(state, state.specOf(blank), { ...blank, child: record.name });
  const instance = { ...blank, place };
  if (findVolumeConflict(state, instance, record) !== null) return null;
  state.addInstance(instance);
  state.assign(instance, record.name);
  return instance;
}

/**
 * Drops the records on held children that an adopted instance has made surplus, because the
 * reconciler might stop the running instance instead. A dropped one can still be adopted later.
 */
export function discardReplaced(
  state: OrchestratorState,
  adopted: readonly KeptInstance[],
  changes: Changes,
  atMs: number,
): void {
  const groups = new Map(adopted.map((one) => [`${one.service} ${assignmentIdOf(one.id)}`, one]));
  for (const one of groups.values()) {
    const service = must(state.services.get(one.service), `service ${one.service}`);
    const assignment = state.assignmentOf(one);
    if (isForEachPlace(wantedSpec(service, assignment))) continue;
    const all = assignment
      ? state.instancesOfAssignment(assignment.id)
      : state.instancesOf(service.key);
    const staying = all.filter(({ leaving }) => leaving === null);
    const wanted = assignment ? wantedCopies(service, assignment) : service.replicas;
    const unseen = staying.filter(
      ({ child }) => !child || state.children.get(child)?.record.isHeld,
    );
    for (const instance of unseen.slice(0, Math.max(0, staying.length - wanted)))
      discard(state, instance, changes, atMs);
  }
}

function discard(state: OrchestratorState, { id }: InstanceRecord, changes: Changes, atMs: number) {
  const author = { term: 1, leader: state.name, votes: [], atMs };
  applyDecision(state, { do: 'stop', instance: id, leaving: 'surplus' }, author, changes);
  applyDecision(state, { do: 'forget', instance: id }, author, changes);
}
