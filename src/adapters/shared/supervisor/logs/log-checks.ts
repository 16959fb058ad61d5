/** Checks the output of all instances in turn, more often the faster it grows. */
import { limits } from '../../../../core/base/limits/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { LOG_CHECK_MIN_MS, type LogFile, nextCheckMs } from './log-file.ts';

export interface LogChecksInit {
  readonly logs: () => readonly LogFile[];
  /** Called after a check that `start` scheduled. Calls `start` again if instances are running. */
  readonly onChecked: () => void;
}

export class LogChecks {
  readonly #clock: Clock;
  readonly #init: LogChecksInit;
  #delayMs = LOG_CHECK_MIN_MS;
  #cancelTimer: (() => void) | null = null;

  constructor(clock: Clock, init: LogChecksInit) {
    this.#clock = clock;
    this.#init = init;
  }

  /** Schedules the next check, unless it is scheduled already. */
  start(): void {
    this.#cancelTimer ??= this.#clock.startTimer(this.#delayMs, () => {
      this.#cancelTimer = null;
      void this.check().then(this.#init.onChecked);
    });
  }

  /** Cancels the scheduled check. After the next `start` checks are frequent again. */
  reset(): void {
    this.close();
    this.#cancelTimer = null;
    this.#delayMs = LOG_CHECK_MIN_MS;
  }

  async check(): Promise<void> {
    let grownBytes = 0;
    for (const log of this.#init.logs()) {
      // The disk may fail for a while. The next check tries again.
      grownBytes = Math.max(grownBytes, await log.check(this.#delayMs).catch(() => 0));
    }
    this.#delayMs = nextCheckMs(this.#delayMs, grownBytes, limits.instanceLogBytes);
  }

  close(): void {
    this.#cancelTimer?.();
  }
}
