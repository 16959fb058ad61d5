/**
 * The update locks of the programs on a node (ADR 0026). A lock is open until something waits to
 * stop its program, or another member of its application. A closed lock grants no new lease.
 *
 * Invariants:
 *  - locks/bounded-lease: While its lock is closed, a lease ends at most `update.maxLock` after it
 *    first held something off, however often it is renewed.
 *  - locks/silent-while-open: An open lock appears in no report and in no write to the disk.
 *  - locks/node-checks-again: A node removes no instance under a lease on that node, because the
 *    order may arrive after the lock has reopened.
 */
import type { EmitEffect } from '../../../core/agent/contract.ts';
import type { InstanceOnNode } from '../../../core/agent/instance-on-node.ts';
import type { ParentAbsence } from '../../../core/agent/parent-absence.ts';
import type { ClockHistory } from '../../../core/base/clock-history.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { LockReport } from '../../../core/model/messages/update-locks.ts';

/** Takes or renews a lease. A `ttlMs` of 0 releases it. */
export interface LockRequest {
  readonly id: string;
  readonly ttlMs: number;
  readonly reason: string;
}

export interface LockGrant {
  readonly ttlMs: number;
  readonly isUpdateWaiting: boolean;
}

export interface LockLease {
  readonly id: string;
  readonly reason: string;
  readonly expiresAtMs: number;
  /** When the lease first held something off. */
  readonly dueAtMs?: number | undefined;
}

/** Keeps leases across restarts of tendril. Their times are relative to the moment of the call. */
export interface LeaseStore {
  read(): readonly LockLease[];
  write(leases: readonly LockLease[]): void;
}

/** Converts leases to another clock. */
export function shiftLeases(leases: Iterable<LockLease>, byMs: number): LockLease[] {
  return [...leases].map((lease) => ({
    ...lease,
    expiresAtMs: lease.expiresAtMs + byMs,
    dueAtMs: lease.dueAtMs === undefined ? undefined : lease.dueAtMs + byMs,
  }));
}

interface NodeLocksComponents {
  readonly instances: ReadonlyMap<string, InstanceOnNode>;
  readonly absence: ParentAbsence;
  readonly clock: ClockHistory;
  readonly emit: EmitEffect;
  readonly isRebooting: () => boolean;
}

export class NodeLocks {
  readonly #components: NodeLocksComponents;
  readonly #leases = new Map<string, LockLease>();
  #isSaved = true;

  constructor(components: NodeLocksComponents) {
    this.#components = components;
  }

  get isAnyHeld(): boolean {
    return this.#leases.size > 0;
  }

  /** The instance's lease as of the latest input, or null if it has none. */
  grantOf(id: string): LockGrant | null {
    const lease = this.#leases.get(id);
    const instance = this.#components.instances.get(id);
    if (!lease || !instance) return null;
    const ttlMs = Math.floor(this.#endOf(lease) - this.#nowMs);
    return { ttlMs, isUpdateWaiting: this.#isClosed(instance) };
  }

  /** Whether a lease keeps the instance from being stopped (locks/node-checks-again). */
  protects(instance: InstanceOnNode): boolean {
    if (!instance.isProcessRunning) return false;
    for (const id of this.#leases.keys()) {
      const holder = this.#components.instances.get(id);
      if (holder && covers(holder, instance)) return true;
    }
    return false;
  }

  restore(leases: readonly LockLease[]): void {
    for (const lease of shiftLeases(leases, this.#nowMs)) this.#leases.set(lease.id, lease);
  }

  requested({ id, reason, ttlMs }: LockRequest): void {
    this.expire();
    const instance = this.#components.instances.get(id);
    const held = this.#leases.get(id);
    if (!instance || (!held && this.#isClosed(instance))) return;
    const expiresAtMs = this.#nowMs + Math.min(ttlMs, maxLockOf(instance));
    this.#store({ id, reason, expiresAtMs, dueAtMs: held?.dueAtMs });
  }

  /** Call this before instances advance, so that a restarted program inherits no lease. */
  expire(): void {
    for (const lease of this.#leases.values()) {
      if (this.#endOf(lease) > this.#nowMs) continue;
      this.#leases.delete(lease.id);
      this.#isSaved = false;
    }
  }

  /** Call this after instances have advanced. Updates their reports, and saves the leases. */
  publish(): void {
    const { emit, instances } = this.#components;
    for (const instance of instances.values()) {
      const lease = this.#leases.get(instance.id);
      if (lease && lease.dueAtMs === undefined && this.#isClosed(instance))
        this.#store({ ...lease, dueAtMs: this.#nowMs });
      instance.reportLock(this.#isOrderedClosed(instance) ? this.#reportOf(instance) : undefined);
    }
    if (!this.#isSaved)
      emit({ type: 'saveLeases', leases: shiftLeases(this.#leases.values(), -this.#nowMs) });
    this.#isSaved = true;
  }

  nextWakeMs(): number {
    return Math.min(...[...this.#leases.values()].map((lease) => this.#endOf(lease)));
  }

  get #nowMs(): number {
    return this.#components.clock.steadyMs;
  }

  #store(lease: LockLease): void {
    this.#leases.set(lease.id, lease);
    this.#isSaved = false;
  }

  #reportOf(instance: InstanceOnNode): LockReport {
    const lease = this.#leases.get(instance.id);
    if (!lease) return { state: 'closed' };
    const untilMs = Math.max(0, this.#components.clock.toWallMs(this.#limitOf(instance, lease)));
    // The first reason stays, so that renewals send nothing.
    return { state: 'held', reason: instance.report.lock?.reason ?? lease.reason, untilMs };
  }

  #endOf(lease: LockLease): number {
    const instance = this.#components.instances.get(lease.id);
    // A program may ask before its runtime has reported the start.
    if (!instance || !(instance.isProcessRunning || instance.state === 'STARTING'))
      return this.#nowMs;
    return Math.min(lease.expiresAtMs, this.#limitOf(instance, lease));
  }

  /** locks/bounded-lease */
  #limitOf(instance: InstanceOnNode, { dueAtMs = this.#nowMs }: LockLease): number {
    return dueAtMs + this.#longestWaitMs(instance);
  }

  #isClosed(instance: InstanceOnNode): boolean {
    return Number.isFinite(this.#longestWaitMs(instance));
  }

  /** How long the holder may delay what is waiting for it. Infinite if nothing is. */
  #longestWaitMs(holder: InstanceOnNode): number {
    const { instances, isRebooting } = this.#components;
    const { closeLock } = holder.assignment;
    const covered = [...instances.values()].filter((one) => covers(holder, one));
    const isPlanned = isRebooting() || covered.some((one) => one.isRestartDue);
    if (!isPlanned && !this.#isOrderedClosed(holder) && !covered.some(isLeaving))
      return Number.POSITIVE_INFINITY;
    const isUrgent = closeLock ? closeLock === 'rollback' : !isPlanned;
    return isUrgent ? Math.min(maxLockOf(holder), limits.urgentLockMs) : maxLockOf(holder);
  }

  #isOrderedClosed({ assignment }: InstanceOnNode): boolean {
    if (!assignment.closeLock) return false;
    return this.#components.absence.durationMs(this.#nowMs) < limits.lockReopenMs;
  }
}

function maxLockOf({ assignment }: InstanceOnNode): number {
  return assignment.spec.update.maxLock ?? 0;
}

function isLeaving(instance: InstanceOnNode): boolean {
  if (!instance.isProcessRunning && instance.state !== 'STOPPING') return false;
  return instance.isOutdated || (!instance.isWanted && !instance.withdrawal?.isWaitingForUsers);
}

/** A lock covers its own instance, and the other services of its application. */
function covers({ assignment: own }: InstanceOnNode, { assignment: other }: InstanceOnNode) {
  if (own.service === other.service || !own.spec.application) return own.id === other.id;
  return (
    own.spec.application.name === other.spec.application?.name &&
    namespaceOf(own.service) === namespaceOf(other.service) &&
    levelOf(own.id) === levelOf(other.id)
  );
}
