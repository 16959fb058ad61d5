/** Adds a child. Nodes, clusters and replicas join in the same way. */

import type { ChildRecord } from '../../model/messages/membership.ts';
import { keyIdOf } from '../../model/messages/membership.ts';
import { removeRevocation } from '../access/revocations.ts';
import type { Changes } from '../state/changes.ts';
import type { ChildState } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';

export function addChild(state: OrchestratorState, record: ChildRecord, changes: Changes): void {
  const added: ChildState = {
    record: areAllHeld(state) ? { ...record, isHeld: true } : record,
    cordoned: false,
    draining: false,
    version: 0,
    unset: [],
    forgottenVersion: 0,
  };
  removeRevocation(state, keyIdOf(record));
  state.children.set(record.name, added);
  changes.changedChildren.add(record.name);
  changes.event(subjectOf(added), 'joined');
}

/** Replaces the record of a child that has joined again. */
export function renewChild(
  state: OrchestratorState,
  member: ChildState,
  record: ChildRecord,
  changes: Changes,
): void {
  const hadWork = mayHaveWork(member);
  if (member.record.isRevoked) {
    removeRevocation(state, keyIdOf(record));
    member.confirmedLabels = undefined;
    changes.event(subjectOf(member), 'joined in place of the revoked machine');
  }
  member.record = member.record.isHeld ? { ...record, isHeld: true } : record;
  if (mayHaveWork(member) === hadWork) return;
  changes.changedChildren.add(record.name);
  for (const { service } of state.instancesOn(record.name)) changes.changedServices.add(service);
  changes.event(subjectOf(member), record.isFree ? 'free: runs no workloads' : 'accepts workloads');
}

/** Whether the child may run instances. If not, its instances are moved elsewhere. */
export function mayHaveWork({ draining, record }: ChildState): boolean {
  return !draining && record.isFree !== true;
}

/** Returns the subject under which the child's events are recorded, such as `node/n2`. */
export function subjectOf(member: ChildState): string {
  return `${member.record.kind}/${member.record.name}`;
}

/**
 * Whether no child has been accepted since a restore. The leader then decides nothing, because it
 * would only replace healthy instances and fail updates that cannot proceed.
 */
export function areAllHeld({ children }: OrchestratorState): boolean {
  for (const { record } of children.values()) if (!record.isHeld) return false;
  return children.size > 0;
}
