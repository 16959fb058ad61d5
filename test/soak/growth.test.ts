import { describe, expect, test } from 'vitest';
import { Prng } from '../../src/core/base/prng.ts';
import { measureGrowth, SAMPLES_MIN } from './growth.ts';

const SAMPLES = 240;
const TOLERANCE = 10;
const SEEDS = Array.from({ length: 50 }, (_, seed) => seed);

/** A heap of 60 MB that gathers up to 40 MB between two collections, with noise. */
function heap(seed: number, more: (share: number) => number): number[] {
  const random = new Prng(seed);
  return Array.from(
    { length: SAMPLES },
    (_, at) => 60 + ((at + seed) % 9) * 5 + random.next() * 4 + more(at / SAMPLES),
  );
}

const leaksOf = (more: (share: number) => number) =>
  SEEDS.filter((seed) => measureGrowth(heap(seed, more), TOLERANCE)?.isLeak).length;

describe('the test for growth', () => {
  test.each<[string, (share: number) => number]>([
    ['that is smaller than the garbage', (share) => 24 * share],
    ['in steps', (share) => 6 * Math.floor(share * 6)],
    ['that begins in the second half', (share) => 60 * Math.max(0, share - 0.5)],
  ])('finds a leak %s', (_, more) => {
    expect(leaksOf(more)).toBe(SEEDS.length);
  });

  test.each<[string, (share: number) => number]>([
    ['garbage alone', () => 0],
    ['a warm-up', (share) => 100 * Math.min(share, 0.3)],
    ['a peak at the end', (share) => (share > 0.93 ? 200 : 0)],
    ['growth within the tolerance', (share) => 8 * share],
    ['memory that is given back', (share) => -30 * share],
  ])('finds no leak in %s', (_, more) => {
    expect(leaksOf(more)).toBe(0);
  });

  test('tells files that stay open from files that were opened once', () => {
    const files = (count: (at: number) => number) =>
      measureGrowth(
        Array.from({ length: SAMPLES }, (_, at) => 30 + count(at)),
        3,
      );
    expect(files((at) => Math.floor(at / 20))).toEqual({ rise: 8, isLeak: true });
    expect(files((at) => (at < 160 ? 0 : 20))?.isLeak).toBe(false);
  });

  test('says nothing about a short series', () => {
    const rising = Array.from({ length: SAMPLES_MIN }, (_, at) => at);
    expect(measureGrowth(rising, 1)?.isLeak).toBe(true);
    expect(measureGrowth(rising.slice(1), 1)).toBeNull();
  });
});
