/** Polls for the exit of processes, which the kernel reports only to their parent. */

import { sleep } from '../../../async/sleep.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import { type InstanceRun, isAlive } from './run.ts';

/**
 * The longest interval between checks of whether a stopping process has exited. The first checks
 * come sooner.
 */
const END_CHECK_MS = 20;

/**
 * How long the kernel may take to remove a killed process. A process that is blocked on a device
 * may never exit.
 */
export const KILL_BOUND_MS = 10_000;

export function hasEnded(run: InstanceRun): boolean {
  return run.exit !== null || (run.child === null && !isAlive(run));
}

export class ExitWaiter {
  readonly #clock: Clock;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns whether `isMet` returned true within the time limit. */
  async until(boundMs: number, isMet: () => boolean): Promise<boolean> {
    const startMs = this.#clock.elapsedMs();
    while (!isMet()) {
      // A check that searches all processes can take much longer than the pause.
      const waitedMs = this.#clock.elapsedMs() - startMs;
      if (this.#isClosed) throw new CodedError('unavailable', 'the runtime is closed');
      if (waitedMs >= boundMs) return false;
      // Most processes exit within a millisecond or two.
      const pauseMs = Math.min(Math.max(1, waitedMs), END_CHECK_MS, boundMs - waitedMs);
      await sleep(this.#clock, pauseMs);
    }
    return true;
  }

  /** Makes all waits reject with `unavailable`. */
  close(): void {
    this.#isClosed = true;
  }
}
