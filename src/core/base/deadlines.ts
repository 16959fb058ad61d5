/** Deadlines in wall-clock time, which may have been wrong when they were stored (ADR 0054). */

/**
 * Whether the deadline `untilMs` is still ahead. A deadline more than `longestMs` away must have
 * been set by a clock that was ahead, so it is treated as expired.
 */
export function isPending(untilMs: number, nowMs: number, longestMs: number): boolean {
  return untilMs > nowMs && untilMs - nowMs <= longestMs;
}

/** A deviation of more than this from the expected time counts as a clock jump. */
const JUMP_MS = 3_600_000;
/**
 * The longest time for which deletions are delayed. It is short enough that a machine that restarts
 * every night still gets to clean up.
 */
const PROBATION_MS = 12 * 3_600_000;

/**
 * Delays age-based deletions after a start or a clock jump. A clock that is a year ahead makes
 * everything look old, but is usually corrected within minutes.
 */
export class ClockProbation {
  readonly #intervalMs: number;
  #sinceMs = 0;
  #lastMs: number | null = null;

  /** `intervalMs` is the longest time that normally passes between two calls to `note`. */
  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  note(nowMs: number): void {
    const passedMs = nowMs - (this.#lastMs ?? Number.NEGATIVE_INFINITY);
    if (passedMs < -JUMP_MS || passedMs > this.#intervalMs + JUMP_MS) this.#sinceMs = nowMs;
    this.#lastMs = nowMs;
  }

  /** Whether the clock has run without a jump for the whole retention period, or for 12 hours. */
  allows(retentionMs: number): boolean {
    if (this.#lastMs === null) return false;
    return this.#lastMs - this.#sinceMs >= Math.min(retentionMs, PROBATION_MS);
  }
}
