/**
 * The time with which nodes compare their clocks (ADR 0013). It is the root's time, which every
 * orchestrator passes on, so that the only box of a site is checked too. A cluster that has not
 * heard from its parent uses its own time.
 */
import type { ClockHistory } from '../../../core/base/clock-history.ts';
import type { ObservedChild } from '../../../core/orchestrator/children/observed-child.ts';

/** A child is sent the time again only if its idea of it is wrong by more than this. */
const RESEND_MS = 60_000;

export class ReferenceClock {
  readonly #clock: ClockHistory;
  /** The parent's time minus the steady time. */
  #parentOffsetMs: number | null = null;

  constructor(clock: ClockHistory) {
    this.#clock = clock;
  }

  parentSent(timeMs: number): void {
    this.#parentOffsetMs = timeMs - this.#clock.steadyMs;
  }

  get isFromParent(): boolean {
    return this.#parentOffsetMs !== null;
  }

  isDueFor({ sentClockOffsetMs }: ObservedChild): boolean {
    return sentClockOffsetMs === null || Math.abs(sentClockOffsetMs - this.#offsetMs) > RESEND_MS;
  }

  /** Returns the time if the child needs it, and marks it as sent. */
  takeFor(link: ObservedChild): number | undefined {
    if (!this.isDueFor(link)) return undefined;
    link.sentClockOffsetMs = this.#offsetMs;
    return this.nowMs;
  }

  get nowMs(): number {
    return Math.round(this.#clock.steadyMs + this.#offsetMs);
  }

  get #offsetMs(): number {
    return this.#parentOffsetMs ?? this.#clock.toWallMs(0);
  }
}
