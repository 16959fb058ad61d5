/** Adds a child. Nodes, clusters and replicas join in the same way. */
import type { ChildRecord } from '../../model/messages/membership.ts';
import type { Changes } from '../state/changes.ts';
import type { ChildState } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';

export function addChild(state: OrchestratorState, record: ChildRecord, changes: Changes): void {
  const added: ChildState = {
    record,
    cordoned: false,
    draining: false,
    version: 0,
    unset: [],
    forgottenVersion: 0,
  };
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
  member.record = record;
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
