/** Deadlines in wall-clock time, which may have been wrong when they were stored (ADR 0054). */

/**
 * A deadline more than `longestMs` away was set by a clock that was ahead, and counts as expired.
 */
export function isPending(untilMs: number, nowMs: number, longestMs: number): boolean {
  return untilMs > nowMs && untilMs - nowMs <= longestMs;
}

/** Between two readings, the clock may differ from the expected time by this much. */
const JUMP_MS = 3_600_000;
/** Short enough for a machine that restarts every night. */
const PROBATION_MS = 12 * 3_600_000;

/**
 * Delays age-based deletions after a start or a clock jump. A clock that is a year ahead makes
 * everything look old, but is usually corrected within minutes.
 */
export class ClockProbation {
  readonly #intervalMs: number;
  #sinceMs = 0;
  #lastMs: number | null = null;

  /** `intervalMs`: the longest regular time between two calls of `note`. */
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
