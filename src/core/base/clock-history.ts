/**
 * Turns wall-clock timestamps into ages, although the wall clock may be wrong and may be set at any
 * moment (ADR 0013). Comparing it with the monotonic clock reveals each step, and divides the life
 * of the process into periods with a constant offset between the two.
 *
 * Invariant:
 *  - clock/steps-take-no-time: Setting the wall clock does not change the age of a timestamp that
 *    this process has taken. If a timestamp could come from several periods, the latest one counts.
 */

/** The tolerated difference between the clocks of two machines. */
export const CLOCK_SKEW_MAX_MS = 5 * 60_000;

const HOUR_MS = 3_600_000;
/** No correct clock shows an earlier time, because this program did not exist yet. */
const EARLIEST_MS = Date.UTC(2025, 0);
/** A smaller change of the offset is only the time between two readings. */
const STEP_MS = 1_000;
/** Two clocks that differ by more than this, or one that is set by more, cannot both be right. */
const DISAGREEMENT_MS = HOUR_MS;
/** A longer time since a stored timestamp is more likely a wrong clock than a power cut. */
const PLAUSIBLE_AGE_MS = 180 * 24 * HOUR_MS;
/**
 * A wrong clock is usually corrected within minutes, so a clock is trusted after this time. It is
 * short enough that a machine that restarts every night still gets to clean up.
 */
const PROBATION_MS = 12 * HOUR_MS;
const PERIODS_MAX = 8;

/** Whether the time can be right. A machine without a battery for its clock boots in 1970. */
export function isClockSet(wallMs: number): boolean {
  return wallMs >= EARLIEST_MS;
}

/** A time without steps. Its bounds are steady times. */
interface Period {
  /** The wall clock minus the steady time. */
  readonly offsetMs: number;
  readonly fromMs: number;
  untilMs: number;
}

export class ClockHistory {
  /** The current period first. */
  readonly #periods: Period[] = [];
  #wallMs = 0;
  /** The wall clock minus the monotonic clock, at the start of the current period. */
  #baseMs = 0;
  #offsetMs = 0;
  /** The steady time at which the clock was last in doubt. */
  #doubtedAtMs = 0;

  /** The latest reading without the steps since the first one. */
  get steadyMs(): number {
    return this.#wallMs - this.#offsetMs;
  }

  /**
   * Takes a reading of both clocks, and returns by how much the wall clock has been set since the
   * previous one. Without a monotonic clock, only a step back can be recognised.
   */
  read(wallMs: number, elapsedMs = Math.max(wallMs, this.#wallMs) - this.#baseMs): number {
    const [current] = this.#periods;
    const beforeMs = this.steadyMs;
    const stepMs = Math.round(wallMs - elapsedMs - this.#baseMs);
    this.#wallMs = wallMs;
    if (current && Math.abs(stepMs) <= STEP_MS) return 0;
    this.#baseMs = wallMs - elapsedMs;
    if (!current) {
      this.#periods.push({ offsetMs: 0, fromMs: wallMs, untilMs: Infinity });
      this.doubt();
      return 0;
    }
    this.#offsetMs += stepMs;
    // The step happened at some time between the two readings, so the periods overlap.
    current.untilMs = this.steadyMs;
    this.#periods.unshift({ offsetMs: this.#offsetMs, fromMs: beforeMs, untilMs: Infinity });
    this.#periods.splice(PERIODS_MAX);
    if (Math.abs(stepMs) > DISAGREEMENT_MS) this.doubt();
    return stepMs;
  }

  /** Restarts the probation, because timestamps of an unknown clock have arrived. */
  doubt(): void {
    this.#doubtedAtMs = this.steadyMs;
  }

  /** Compares the clock with a timestamp that another machine has just taken. */
  compareWith(otherMs: number): void {
    if (Math.abs(otherMs - this.#wallMs) > DISAGREEMENT_MS) this.doubt();
  }

  /** What the wall clock, as it is set now, shows at a steady time. */
  toWallMs(steadyMs: number): number {
    return steadyMs + this.#offsetMs;
  }

  /**
   * What the wall clock, as it is set now, would have shown at the timestamp. If that is
   * unknown, the timestamp counts from the moment of doubt: a deadline is then late, but it is
   * neither early nor stuck.
   */
  correct(stampMs: number): number {
    let latestMs = -Infinity;
    for (const { fromMs, offsetMs, untilMs } of this.#periods) {
      const atMs = stampMs - offsetMs;
      if (atMs >= fromMs && atMs <= Math.min(untilMs, this.steadyMs + STEP_MS))
        latestMs = Math.max(latestMs, atMs);
    }
    if (latestMs !== -Infinity) return this.toWallMs(latestMs);
    return this.#isPlausible(stampMs) ? stampMs : this.toWallMs(this.#doubtedAtMs);
  }

  /** The time that has passed since the timestamp was taken. */
  ageOf(stampMs: number): number {
    return Math.max(0, this.#wallMs - this.correct(stampMs));
  }

  /**
   * Whether data may be deleted for its age. A clock that is a few weeks ahead at boot looks like a
   * long power cut, so deletions also wait for the probation, or for a shorter retention.
   */
  hasOutlived(stampMs: number, retentionMs: number): boolean {
    const hasWaited = this.#trustedForMs >= Math.min(retentionMs, PROBATION_MS);
    return hasWaited && this.ageOf(stampMs) >= retentionMs;
  }

  /**
   * Whether a deadline that was set at `setAtMs` may be recorded as over for good. That needs a
   * clock that has run through the deadline. A clock that has skipped it, as in a power cut, must
   * pass its probation, and must not be implausibly far from `setAtMs`.
   */
  hasWitnessed(deadlineMs: number, setAtMs: number): boolean {
    if (this.#wallMs < deadlineMs) return false;
    const steadySinceMs = this.toWallMs(this.#doubtedAtMs);
    if (deadlineMs >= steadySinceMs) return true;
    if (this.#trustedForMs < PROBATION_MS) return false;
    return !isClockSet(deadlineMs) || steadySinceMs - setAtMs <= PLAUSIBLE_AGE_MS;
  }

  get #trustedForMs(): number {
    return this.steadyMs - this.#doubtedAtMs;
  }

  /** Judges a timestamp of an earlier process or of another replica. */
  #isPlausible(stampMs: number): boolean {
    const ageMs = this.#wallMs - stampMs;
    if (ageMs < -DISAGREEMENT_MS || isClockSet(stampMs) !== isClockSet(this.#wallMs)) return false;
    return ageMs <= PLAUSIBLE_AGE_MS || this.#trustedForMs >= PROBATION_MS;
  }
}

/**
 * Whether the deadline `untilMs` is still ahead. A deadline more than `longestMs` away must have
 * been set by a clock that was ahead, so it is treated as expired.
 */
export function isPending(untilMs: number, nowMs: number, longestMs: number): boolean {
  return untilMs > nowMs && untilMs - nowMs <= longestMs;
}
