/**
 * The clock of a simulated machine. It is off by `skewMs`, runs fast or slow, and may be set.
 * Timers count the time that passes, as those of an operating system do, so setting the clock moves
 * none of them.
 */
import type { Clock } from '../../ports/clock.ts';

/** From the start of a process to its end. */
export interface ProcessLifetime {
  isOver: boolean;
}

export class MachineClock {
  readonly #world: Clock;
  readonly #driftPpm: number;
  readonly #startMs: number;
  skewMs: number;
  /** How often processes have read the time. */
  reads = 0;
  #sleptMs = 0;

  constructor(world: Clock, skewMs: number, driftPpm: number) {
    this.#world = world;
    this.skewMs = skewMs;
    this.#driftPpm = driftPpm;
    this.#startMs = Math.floor(world.nowMs());
  }

  nowMs(): number {
    return this.#startMs + this.elapsedMs() + this.skewMs;
  }

  elapsedMs(): number {
    const passedMs = this.#world.nowMs() - this.#startMs - this.#sleptMs;
    return Math.round(passedMs * (1 + this.#driftPpm / 1e6));
  }

  /** The machine has slept, and its clock stood. */
  slept(ms: number): void {
    this.#sleptMs += ms;
  }

  /** Time has passed on this machine without any event. Its timers do not notice. */
  jump(ms: number): void {
    this.#sleptMs -= ms;
  }

  /** The clock for one process. Its timers end with the process. */
  of(lifetime: ProcessLifetime): Clock {
    return {
      nowMs: () => {
        this.reads += 1;
        return this.nowMs();
      },
      elapsedMs: () => this.elapsedMs(),
      startTimer: (delayMs, callback) =>
        this.#world.startTimer(Math.max(0, Math.ceil(delayMs / (1 + this.#driftPpm / 1e6))), () => {
          if (!lifetime.isOver) callback();
        }),
    };
  }
}
