/**
 * Applies live migration orders to an instance on its node (ADR 0032). The driver carries out each
 * order and reports its phases.
 *
 * Invariants:
 *  - migration/never-left-paused: No guest stays paused after its order has ended, even if tendril
 *    restarts at that moment.
 *  - migration/no-boot-under-order: An instance with an order does not boot. A target starts once,
 *    without a guest.
 */

import type { EmitEffect } from '../../../core/agent/contract.ts';
import type { InstanceOnNode } from '../../../core/agent/instance-on-node.ts';
import { isEqual } from '../../../core/base/equal.ts';
import {
  isSwitchingOver,
  type MigrationOrder,
} from '../../../core/model/messages/live-migration.ts';

export interface InstanceMigration {
  /** The order that was passed to the driver. */
  order: MigrationOrder | null;
  /** Whether the instance's QEMU was started as a target and has not resumed the guest yet. */
  awaitsGuest: boolean;
}

/**
 * Records that the instance's process is running, because it was started or has survived a restart
 * of tendril.
 */
export function noteProcess(instance: InstanceOnNode, isAdopted: boolean): void {
  const { migration: order, spec } = instance.runtimeAssignment ?? instance.assignment;
  // A VM adopted after a restart may have been left paused by an interrupted migration
  // (migration/never-left-paused).
  const mayBePaused = order !== undefined || (isAdopted && spec.runtime === 'vm');
  instance.migration = mayBePaused ? { order: null, awaitsGuest: order?.role === 'target' } : null;
}

/** Tells the driver when the order begins, changes or ends. */
export function followOrder(instance: InstanceOnNode, emit: EmitEffect): void {
  const { assignment, id, migration } = instance;
  const order = assignment.migration;
  const told = migration?.order;
  if (migration && (!order || (told && told.id !== order.id))) {
    instance.isBusy = true;
    emit({ type: 'endMigration', id });
    return;
  }
  if (!order || isEqual(order, told)) return;
  if (order.role === 'target' && !instance.isProcessRunning) return;
  instance.migration = { order, awaitsGuest: migration?.awaitsGuest ?? false };
  emit({ type: 'migrateInstance', id, order });
}

/** Whether the instance must neither be started nor checked now (migration/no-boot-under-order). */
export function isHeldByMigration(instance: InstanceOnNode): boolean {
  const { assignment, isProcessRunning, report, state } = instance;
  if (isProcessRunning) return isSwitchingOver(report.migration);
  const role = assignment.migration?.role;
  return role === 'source' || (role === 'target' && state !== 'SCHEDULED_NODE');
}
