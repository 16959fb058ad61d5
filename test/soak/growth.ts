/**
 * Decides whether a series of measurements grows. Memory and disk use rise and fall with each
 * collection and compaction, so the test looks at the lowest value of each part of the series.
 * These values grow if they rise steadily (the test of Mann and Kendall), and by more than a
 * tolerance (with the slope of Theil and Sen). Neither method is misled by a single step or peak.
 */
import { median } from '../../bench/bench.ts';

/** The first third does not count: code is loaded and compiled, and heaps find their size. */
export const WARM_UP_SHARE = 1 / 3;
const WINDOWS = 8;
/**
 * Rising minus falling pairs, of the 28 pairs of windows. Values in a random order reach 18 with a
 * probability of 1.6 %. A single step in the middle reaches 16.
 */
const RISING_PAIRS_MIN = 18;
/** Three for each window, after the warm-up. */
export const SAMPLES_MIN = 36;

export interface Growth {
  /** From the end of the warm-up to the end, along the fitted line. */
  readonly rise: number;
  readonly isLeak: boolean;
}

/** The samples are about evenly spaced. Null: there are too few to say. */
export function measureGrowth(samples: readonly number[], tolerance: number): Growth | null {
  if (samples.length < SAMPLES_MIN) return null;
  const floors = lowestOfWindows(samples.slice(Math.floor(samples.length * WARM_UP_SHARE)));
  const slopes = floors.flatMap((earlier, at) =>
    floors.slice(at + 1).map((later, distance) => (later - earlier) / (distance + 1)),
  );
  const risingPairs = slopes.reduce((sum, slope) => sum + Math.sign(slope), 0);
  const rise = median(slopes) * WINDOWS;
  return { rise, isLeak: risingPairs >= RISING_PAIRS_MIN && rise > tolerance };
}

function lowestOfWindows(samples: readonly number[]): number[] {
  const startOf = (window: number) => Math.floor((window * samples.length) / WINDOWS);
  return Array.from({ length: WINDOWS }, (_, window) =>
    Math.min(...samples.slice(startOf(window), startOf(window + 1))),
  );
}
