/** Passes the room and the results of tasks to the agent, which sends a message for each result. */
import { fits, ZERO } from '../core/capacity/vectors.ts';
import type { ResourceVector } from '../core/model/summary.ts';
import type { TaskReport } from '../core/model/task-messages.ts';
import type { NodeTasks } from '../core/tasks/node-tasks.ts';
import type { Clock } from '../ports/clock.ts';

/** While other tasks run, a result waits this long, so that one message has several. */
const BATCH_MS = 20;

export interface TaskReporterComponents {
  readonly clock: Clock;
  readonly core: Pick<NodeTasks, 'reports' | 'room'>;
  readonly host: { changed(room: ResourceVector, reports: ReadonlyMap<string, TaskReport>): void };
}

export class TaskReporter {
  readonly #components: TaskReporterComponents;
  #room = ZERO;
  #cancelTimer: (() => void) | null = null;

  constructor(components: TaskReporterComponents) {
    this.#components = components;
  }

  changed(isAnyRunning: boolean): void {
    const { clock, core } = this.#components;
    // Services must not get the room of a task, so the agent learns of more room at once.
    if (!isAnyRunning || !fits(core.room, this.#room)) this.#report();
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
    host.changed(this.#room, core.reports);
  }
}
