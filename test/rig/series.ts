/**
 * How much a test repeats. `npm run test:long` runs every file that imports this module again, with
 * the long series, so import it only where there is one.
 */
export function series(short: number, long: number): number {
  return process.env.TENDRIL_TEST_SERIES === 'long' ? long : short;
}
