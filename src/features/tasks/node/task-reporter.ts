/**
 * Passes the reserved capacity and the results of tasks to the agent, which sends a message for
 * each result.
 */

import type { Tenant } from '../../../core/access/tenants.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { fits, ZERO } from '../../../core/capacity/vectors.ts';
import type { WorkloadHost } from '../../../drivers/agent/workload-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { NodeTasks } from '../core/node-tasks.ts';

/**
 * While other tasks are running, a result is delayed this long so that several share one message.
 */
const BATCH_MS = 20;

type TaskStatus = Pick<NodeTasks, 'reports' | 'room' | 'tenants'>;

export interface TaskReporterComponents {
  readonly clock: Clock;
  readonly core: TaskStatus;
  readonly host: Pick<WorkloadHost, 'changed'>;
}

export class TaskReporter {
  readonly #components: TaskReporterComponents;
  #room = ZERO;
  #tenants: readonly Tenant[] = [];
  #cancelTimer: (() => void) | null = null;

  constructor(components: TaskReporterComponents) {
    this.#components = components;
  }

  changed(isAnyRunning: boolean): void {
    const { clock, core } = this.#components;
    // Services must not be given a task's capacity, so the agent is notified immediately when the
    // reservation grows.
    const isUrgent = !fits(core.room, this.#room) || !isEqual(core.tenants, this.#tenants);
    if (!isAnyRunning || isUrgent) this.#report();
    else this.#cancelTimer ??= clock.startTimer(BATCH_MS, () => this.#report());
  }

  cancel(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  #report(): void {
    const { core, host } = this.#components;
    this.cancel();
    this.#room = core.room;
    this.#tenants = core.tenants;
    host.changed({ status: { tasks: core.reports }, room: this.#room, tenants: this.#tenants });
  }
}
