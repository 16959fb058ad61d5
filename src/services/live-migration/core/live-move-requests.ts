/** How requests, decisions and the parent change the state of live migrations (ADR 0032). */

import { isEqual } from '../../../core/base/equal.ts';
import type { MigrationOrder } from '../../../core/model/messages/live-migration.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { AssignmentRecord } from '../../../core/orchestrator/state/records.ts';
import { type InstanceRecord, MOVE_TIMEOUT_MS } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { reviseAssignment } from '../../reconcile/core/services.ts';

/**
 * Returns why the instance cannot be live-migrated, judging only by the replicated state, or null
 * if it can.
 */
export function liveMoveObstacle(
  state: OrchestratorState,
  instance: InstanceRecord,
  isAtTarget: boolean,
): string | null {
  const spec = state.specOf(instance);
  if (spec.runtime !== 'vm') return 'has no `runtime: vm` in its spec; migrate it without --live';
  if (spec.resources.devices) return 'uses devices on its node';
  if (spec.selfOrganising) return 'belongs to a self-organising service';
  if (isAtTarget) return 'already runs there';
  if (instance.move !== null || instance.migration || state.successorOf(instance.id) !== null)
    return 'is already being replaced or moved';
  const isOutdated = instance.generation !== state.services.get(instance.service)?.generation;
  return isOutdated ? 'is waiting for an update' : null;
}

/**
 * Marks a new instance as the target of a live migration, which is either ordered by the parent or
 * moves the instance's predecessor.
 */
export function awaitMachine(
  state: OrchestratorState,
  instance: InstanceRecord,
  ofParent: MigrationOrder | undefined,
): void {
  if (ofParent) {
    if (ofParent.role === 'target') instance.migration = ofParent;
    return;
  }
  instance.migration = { id: instance.id, role: 'target' };
  const old = state.instances.get(instance.replaces ?? '');
  if (old?.move?.live === 'requested') state.setMove(old, { ...old.move, live: 'preparing' });
}

/**
 * Asks the source to cancel the transfer. The move only ends when the source reports back, because
 * only the source knows whether it has already handed over the machine.
 */
export function cancelTransfer(
  state: OrchestratorState,
  old: InstanceRecord,
  changes: Changes,
): void {
  if (old.migration) giveOrder(state, old, { ...old.migration, isCancelled: true }, changes);
}

export function beginTransfer(
  state: OrchestratorState,
  old: InstanceRecord,
  atMs: number,
  changes: Changes,
): void {
  const successor = state.successorOf(old.id);
  if (old.move?.live !== 'preparing' || !successor) return;
  state.setMove(old, { ...old.move, live: 'transferring', deadlineMs: atMs + MOVE_TIMEOUT_MS });
  giveOrder(state, old, { id: successor.id, role: 'source' }, changes);
}

/**
 * Records that the successor has resumed the guest. The old instance keeps its migration order, so
 * that it cannot boot again before it is stopped (migration/no-boot-under-order).
 */
export function switchOver(
  state: OrchestratorState,
  old: InstanceRecord,
  { atMs, pauseMs }: { readonly atMs: number; readonly pauseMs: number | undefined },
  changes: Changes,
): void {
  const successor = state.successorOf(old.id);
  if (old.move?.live !== 'transferring' || !successor) return;
  state.setMove(old, { ...old.move, live: 'switched', deadlineMs: atMs + MOVE_TIMEOUT_MS });
  giveOrder(state, successor, undefined, changes);
  successor.lastMigration = { id: successor.id, phase: 'resumed', pauseMs };
  const pause = pauseMs === undefined ? '' : `, after a pause of ${pauseMs} ms`;
  changes.event(`instance/${successor.id}`, `resumed the virtual machine of ${old.id}${pause}`);
}

/** Records that the move has failed. */
export function endLiveMove(
  state: OrchestratorState,
  old: InstanceRecord,
  problem: string,
  changes: Changes,
): void {
  const id = state.successorOf(old.id)?.id ?? '';
  old.lastMigration = { id, phase: 'failed', problem: reportedReason(problem) };
  giveOrder(state, old, undefined, changes);
}

/**
 * Forwards the parent's migration order to the assignment's current instances. An instance created
 * later never becomes the source, because it would report the departure of a machine that it never
 * had (migration/release-after-source).
 */
export function passOrderOn(
  state: OrchestratorState,
  assignment: AssignmentRecord,
  order: MigrationOrder | undefined,
  changes: Changes,
): void {
  const before = assignment.migration;
  if (isEqual(before, order)) return;
  assignment.migration = order;
  const kept = state.instancesOfAssignment(assignment.id).filter(({ leaving }) => leaving === null);
  const isNew = order !== undefined && order.id !== before?.id;
  const isSettled = kept.length === 1 && kept[0]?.move === null;
  for (const instance of kept) {
    const hadOrder = before !== undefined && instance.migration?.id === before.id;
    if (isNew ? isSettled : hadOrder) giveOrder(state, instance, order, changes);
    else if (hadOrder) giveOrder(state, instance, undefined, changes);
  }
}

function giveOrder(
  state: OrchestratorState,
  instance: InstanceRecord,
  order: MigrationOrder | undefined,
  changes: Changes,
): void {
  if (isEqual(instance.migration, order)) return;
  instance.migration = order;
  reviseAssignment(state, instance, changes);
  changes.changedInstances.add(instance.id);
}
