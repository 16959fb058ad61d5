import { expect } from 'vitest';

/** The rounds or variants of a test: `long` if a file in test/long/ has imported it. */
export function series<T>(short: T, long: T): T {
  return expect.getState().testPath?.includes('/test/long/') ? long : short;
}
