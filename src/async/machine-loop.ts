/**
 * The one loop that keeps a machine as it should be (ADR 0039). Each probe compares one part of the
 * machine with what is wanted, and repairs or reports the difference. Events only wake a probe, so
 * a missed event delays a repair but never prevents it.
 *
 * Invariants:
 *  - machine/probes-are-independent: A probe that fails or hangs delays no other probe.
 *  - machine/one-run-per-probe: A probe never runs twice at once, even after its timeout, because
 *    each call to a hung file system would block another I/O thread.
 */
import { AssertionError } from '../core/base/assert.ts';
import type { Clock } from '../ports/clock.ts';
import type { Logger } from '../ports/logger.ts';

/** A single slow response is normal while an engine unpacks an image on a small machine. */
const TIMEOUT_MS = 20_000;
const RETRY_MS = 5_000;
const NEVER = Number.POSITIVE_INFINITY;

export interface MachineProbe {
  /** Completes "cannot check …" in the log, such as `the firewall`. */
  readonly subject: string;
  /** Runs are at multiples of this since the loop's start, so that probes share their wake-ups. */
  readonly everyMs: number;
  readonly timeoutMs?: number;
  /** While this returns false, the probe runs only when it is woken. */
  isNeeded?(): boolean;
  /** A rejection is logged and retried. A synchronous exception is a bug, and is not caught. */
  readonly run: (() => void) | (() => Promise<unknown> | undefined);
  onTimeout?(): void;
}

export interface ProbeHandle {
  /** Runs the probe now, or within `delayMs`. A run in progress does not count. */
  wake(delayMs?: number): void;
  /** A run in progress still completes. */
  remove(): void;
}

export interface MachineLoopComponents {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
}

interface ProbeState {
  readonly probe: MachineProbe;
  regularAtMs: number;
  wokenAtMs: number;
  /** Null unless the probe is running. */
  timeoutAtMs: number | null;
  loggedProblem: string;
}

export class MachineLoop {
  readonly #components: MachineLoopComponents;
  readonly #startedMs: number;
  readonly #states = new Set<ProbeState>();
  #timerAtMs = NEVER;
  #cancelTimer = (): void => undefined;
  /** The time for which the last timer was set. A timer can fire slightly before its time. */
  #firedMs: number;

  constructor(components: MachineLoopComponents) {
    this.#components = components;
    this.#startedMs = this.#firedMs = components.clock.elapsedMs();
  }

  /** The first run is within `everyMs`. Without probes, the loop has no timer. */
  add(probe: MachineProbe): ProbeHandle {
    const state: ProbeState = {
      probe,
      regularAtMs: this.#nextRegularMs(probe),
      wokenAtMs: NEVER,
      timeoutAtMs: null,
      loggedProblem: '',
    };
    this.#states.add(state);
    this.#schedule();
    return {
      wake: (delayMs = 0) => {
        if (!this.#states.has(state)) return;
        state.wokenAtMs = Math.min(state.wokenAtMs, this.#nowMs + delayMs);
        if (delayMs === 0 && state.timeoutAtMs === null) this.#run(state);
        this.#schedule();
      },
      remove: () => {
        this.#states.delete(state);
        this.#schedule();
      },
    };
  }

  get #nowMs(): number {
    return Math.max(this.#components.clock.elapsedMs(), this.#firedMs);
  }

  #nextRegularMs({ everyMs }: MachineProbe): number {
    // The added millisecond keeps a rounding error from repeating the run that has just ended.
    const runs = Math.floor((this.#nowMs + 1 - this.#startedMs) / everyMs);
    return this.#startedMs + (runs + 1) * everyMs;
  }

  #schedule(): void {
    let atMs = NEVER;
    for (const state of this.#states) atMs = Math.min(atMs, nextEventMsOf(state));
    if (atMs === this.#timerAtMs) return;
    this.#cancelTimer();
    this.#timerAtMs = atMs;
    if (atMs === NEVER) return;
    this.#cancelTimer = this.#components.clock.startTimer(Math.max(0, atMs - this.#nowMs), () => {
      [this.#firedMs, this.#timerAtMs] = [atMs, NEVER];
      for (const state of this.#states) this.#advance(state);
      this.#schedule();
    });
  }

  #advance(state: ProbeState): void {
    const [{ probe }, nowMs] = [state, this.#nowMs];
    if (nextEventMsOf(state) > nowMs) return;
    if (state.timeoutAtMs !== null) {
      state.timeoutAtMs = NEVER; // machine/one-run-per-probe
      this.#logOnce(state, `no response within ${(probe.timeoutMs ?? TIMEOUT_MS) / 1000} s`);
      probe.onTimeout?.();
    } else if (state.wokenAtMs <= nowMs || (probe.isNeeded?.() ?? true)) this.#run(state);
    else state.regularAtMs = this.#nextRegularMs(probe);
  }

  #run(state: ProbeState): void {
    const { probe } = state;
    state.wokenAtMs = NEVER;
    state.timeoutAtMs = this.#nowMs + (probe.timeoutMs ?? TIMEOUT_MS);
    const finish = () => {
      state.timeoutAtMs = null;
      state.regularAtMs = this.#nextRegularMs(probe);
      this.#schedule();
    };
    const running = probe.run();
    if (!(running instanceof Promise)) finish();
    // machine/probes-are-independent: nothing waits for the run.
    else void this.#observe(state, running).then(finish);
  }

  async #observe(state: ProbeState, running: Promise<unknown>): Promise<void> {
    try {
      await running;
      state.loggedProblem = '';
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      state.wokenAtMs = Math.min(state.wokenAtMs, this.#nowMs + RETRY_MS);
      if (this.#states.has(state)) this.#logOnce(state, String(error));
    }
  }

  #logOnce(state: ProbeState, problem: string): void {
    if (problem !== state.loggedProblem)
      this.#components.logger.warn({ problem }, `cannot check ${state.probe.subject}`);
    state.loggedProblem = problem;
  }
}

function nextEventMsOf({ regularAtMs, timeoutAtMs, wokenAtMs }: ProbeState): number {
  return timeoutAtMs ?? Math.min(regularAtMs, wokenAtMs);
}
