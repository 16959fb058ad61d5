/**
 * The values that were measured in the last ten seconds. Their median counts, so that a single
 * outlier changes nothing (VineIO, section 3.1.2).
 */
import { limits } from '../../../core/base/limits/limits.ts';

const WINDOW_MS = 10_000;
/** While there are fewer new values, older ones count too ... */
const ENOUGH_VALUES = 3;
/** ... up to this age. */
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

  /** Null if there are fewer than `least` values, or no new one. */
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

/** If the clock was set back, values from before have a time in the future. They are outdated. */
function isWithin(limitMs: number, value: TimedValue | undefined, nowMs: number): boolean {
  const ageMs = nowMs - (value?.atMs ?? Number.NEGATIVE_INFINITY);
  return ageMs >= 0 && ageMs < limitMs;
}
