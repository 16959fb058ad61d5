import { test } from 'vitest';

const isLong = process.env.TENDRIL_TEST_SERIES === 'long';

/**
 * How much a test repeats: `npm test` runs the short series, and `npm run test:long` the long one
 * of every test that imports this.
 */
export function series(short: number, long: number): number {
  return isLong ? long : short;
}

/** A test of `npm run test:long` that shares its setup with tests of `npm test`. */
export function longTest(name: string, body: () => Promise<void>, timeoutMs?: number): void {
  if (isLong) test(name, body, timeoutMs);
}
