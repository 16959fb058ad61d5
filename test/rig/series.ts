import { expect } from 'vitest';

/** How much a test repeats: `long` if a file in test/long/ has imported it, and otherwise `short`. */
export function series(short: number, long: number): number {
  return expect.getState().testPath?.includes('/test/long/') ? long : short;
}
