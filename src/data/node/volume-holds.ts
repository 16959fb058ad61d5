/** The holds of a node (core/holds.ts). A folder has one holder at a time. */
import { sleep } from '../../async/sleep.ts';
import type { Agent } from '../../core/agent/agent.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { RunningWorkload, WorkloadDriver } from '../../drivers/agent/workload-driver.ts';
import type { Clock } from '../../ports/clock.ts';
import { dataUserOf, haveCommonFolder } from '../core/application-data.ts';
import { isAccessHeldBy, isHeldBy, type VolumeHold } from '../core/holds.ts';

const POLL_MS = 25;

export interface VolumeHoldsComponents {
  readonly clock: Clock;
  readonly core: Pick<Agent, 'assignments' | 'findActiveUnder'>;
  readonly workloads: () => WorkloadDriver | undefined;
  readonly changed: (holds: readonly VolumeHold[]) => void;
  /** Resolves once the runtime has confirmed that the instance has no process. */
  readonly confirmStop: (assignment: Assignment) => Promise<void>;
}

export class VolumeHolds {
  readonly #components: VolumeHoldsComponents;
  readonly #holds = new Set<VolumeHold>();

  constructor(components: VolumeHoldsComponents) {
    this.#components = components;
  }

  get active(): readonly VolumeHold[] {
    return [...this.#holds];
  }

  /**
   * Runs `work` under the hold: with the mode `stop`, once the instances have exited. Rejects with
   * `conflict` if another hold or an instance is still in the way after `limits.volumeHoldWaitMs`.
   */
  async run<T>(hold: VolumeHold, work: () => Promise<T>): Promise<T> {
    const { changed, confirmStop, core } = this.#components;
    await this.#waitWhile(() => {
      const other = [...this.#holds].find((one) => haveCommonFolder(one, hold));
      if (other) return `the application is busy: ${other.reason}`;
      this.#holds.add(hold);
      return null;
    });
    try {
      changed([...this.#holds]);
      await this.#settleWorkloads(hold);
      if (hold.mode === 'stop') {
        await this.#waitWhile(() => {
          const active = core.findActiveUnder(hold);
          return active && `instance ${active} has not stopped`;
        });
        // The agent knows nothing about the containers of an engine that is not responding.
        for (const assignment of this.instancesUnder(hold)) await confirmStop(assignment);
      }
      return await work();
    } finally {
      this.#holds.delete(hold);
      changed([...this.#holds]);
    }
  }

  /** Imposes the hold at once, even beside another one. Returns a function that lifts it. */
  keep(hold: VolumeHold): () => void {
    const { changed } = this.#components;
    changed([...this.#holds.add(hold)]);
    return () => {
      this.#holds.delete(hold);
      changed([...this.#holds]);
    };
  }

  instancesUnder(hold: VolumeHold): readonly Assignment[] {
    return this.#components.core.assignments.filter((one) => isHeldBy(hold, dataUserOf(one)));
  }

  workloadsUnder(hold: VolumeHold): readonly RunningWorkload[] {
    const running = this.#components.workloads()?.running ?? [];
    return running.filter(({ access }) => access && isAccessHeldBy(hold, access));
  }

  /** Waits until the tasks under the hold have exited, or for a freeze, have processes. */
  async #settleWorkloads(hold: VolumeHold): Promise<void> {
    await this.#components.workloads()?.discover();
    await this.#waitWhile(() => {
      const task = this.workloadsUnder(hold).find((one) => hold.mode === 'stop' || one.isStarting);
      return task ? `task ${task.id} is still using the data` : null;
    });
  }

  async #waitWhile(findObstacle: () => string | null): Promise<void> {
    const { clock } = this.#components;
    const deadlineMs = clock.elapsedMs() + limits.volumeHoldWaitMs;
    for (let obstacle = findObstacle(); obstacle !== null; obstacle = findObstacle()) {
      if (clock.elapsedMs() > deadlineMs) throw new CodedError('conflict', obstacle);
      await sleep(clock, POLL_MS);
    }
  }
}
