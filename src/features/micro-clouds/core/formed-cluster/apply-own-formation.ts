/** Applies, inside a formed cluster, the formation received from its nodes' home (ADR 0048). */

import { isEqual } from '../../../../core/base/equal.ts';
import { removeFormerKey } from '../../../../core/orchestrator/children/child-requests.ts';
import { noteAdmission } from '../../../../core/orchestrator/children/dedication.ts';
import type { Changes } from '../../../../core/orchestrator/state/changes.ts';
import type { ChildState } from '../../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { type Formation, isNewer } from '../formation.ts';
import { Formations } from '../orchestrator/formations.ts';
import type { ChangeContext } from '../orchestrator/topology-operations.ts';

/**
 * Adopts a newer formation for this cluster. Nodes that are no longer members are drained and then
 * sent home.
 */
export function applyOwnFormation({ changes, state }: ChangeContext, formation: Formation): void {
  const formations = state.part(Formations);
  const before = formations.own;
  if (!isNewer(formation, before)) return;
  // A different first number means that another node has refounded the cluster, so this one
  // dissolves.
  const hasSuccessor = before !== null && formation.firstNumber !== before.firstNumber;
  const own = hasSuccessor ? { ...before, number: formation.number, members: [] } : formation;
  formations.own = own;
  // If a member has rejoined the home with a new key, remove its old identity. The node is admitted
  // again once its name is free.
  for (const { name, publicKeyFingerprint: key } of own.members) {
    const former = before?.members.find((member) => member.name === name);
    if (former && former.publicKeyFingerprint !== key) removeFormerKey(state, name, changes);
  }
  for (const child of state.children.values()) {
    const { isFree, kind, name } = child.record;
    if (own.dedicatedTo !== before?.dedicatedTo || !isEqual(own.closed, before?.closed))
      noteAdmission(state, name, changes);
    if (kind !== 'node' || isFree) continue;
    changes.reassignedChildren.add(name);
    const [wasMember, isMember] = [before, own].map((one) =>
      one?.members.some((member) => member.name === name),
    );
    if (isMember && !wasMember && child.draining) drain(state, child, false, changes);
    else if (!isMember && !child.draining) drain(state, child, true, changes);
  }
}

function drain(
  state: OrchestratorState,
  child: ChildState,
  isLeaving: boolean,
  changes: Changes,
): void {
  const { name } = child.record;
  child.draining = child.cordoned = isLeaving;
  changes.changedChildren.add(name);
  for (const { service } of state.instancesOn(name)) changes.changedServices.add(service);
  changes.event(
    `node/${name}`,
    isLeaving ? 'leaves the cluster: its instances move elsewhere' : 'stays in the cluster',
  );
  if (isLeaving && state.volumes.hasAnyAt(name))
    changes.event(`node/${name}`, 'cannot leave until its volumes are deleted', 'warning');
}
