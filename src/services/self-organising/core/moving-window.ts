/**
 * A sliding window over the last ten seconds of measurements. The median is used, so that a single
 * outlier has no effect (VineIO, section 3.1.2).
 */
import { limits } from '../../../core/base/limits/limits.ts';

const WINDOW_MS = 10_000;
/** If the window has fewer values than this, older values are included too. */
const ENOUGH_VALUES = 3;
/** The maximum age of the older values that can fill up a sparse window. */
const OLDEST_MS = 60_000;

interface TimedValue {
  readonly atMs: number;
  readonly value: number;
}

export class MovingWindow {
  readonly #values: TimedValue[] = [];

  add(value: number, nowMs: number): void {
    this.#values.push({ atMs: nowMs, value });
    if (this.#values.length > limits.windowValues) this.#values.shift();
  }

  /**
   * Returns the median, or null if there are fewer than `least` values or none of them is recent.
   */
  median(nowMs: number, least = ENOUGH_VALUES): number | null {
    const values = this.#values;
    const oldestMs = () => (values.length > ENOUGH_VALUES ? WINDOW_MS : OLDEST_MS);
    while (values.length > 0 && !isWithin(oldestMs(), values[0], nowMs)) values.shift();
    if (values.length < least || !isWithin(WINDOW_MS, values.at(-1), nowMs)) return null;
    const sorted = sort(values);
    const half = sorted.length / 2;
    return ((sorted[Math.ceil(half) - 1] ?? 0) + (sorted[Math.floor(half)] ?? 0)) / 2;
  }
}

/** Insertion sort, which is four times as fast as `Array.sort` for ten values. */
function sort(values: readonly TimedValue[]): readonly number[] {
  const sorted: number[] = [];
  for (const { value } of values) {
    let at = sorted.length;
    for (; at > 0 && (sorted[at - 1] ?? 0) > value; at -= 1) sorted[at] = sorted[at - 1] ?? 0;
    sorted[at] = value;
  }
  return sorted;
}

/**
 * Whether the value is recent enough. Values with a future timestamp, left from before the clock
 * was set back, count as outdated.
 */
function isWithin(limitMs: number, value: TimedValue | undefined, nowMs: number): boolean {
  const ageMs = nowMs - (value?.atMs ?? Number.NEGATIVE_INFINITY);
  return ageMs >= 0 && ageMs < limitMs;
}
