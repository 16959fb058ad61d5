import { defineConfig } from 'vitest/config';

/** `npm run test:long`. */
const isLong = process.env.TENDRIL_TEST_SERIES === 'long';

export default defineConfig({
  test: {
    // A test waits for something to happen, never for time to pass: this is the limit of a hang,
    // not a schedule.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    pool: 'forks',
    // Many tests wait for processes and timeouts: on two cores, two more workers use that time.
    maxWorkers: 4,
    // Projects run in the order of their names. The long tests come first, so that no worker is
    // left with one at the end.
    projects: [
      {
        extends: true,
        test: {
          name: 'deployments',
          include: ['test/**/*.test.ts'],
          exclude: isLong ? [] : ['test/long/**'],
          // A process for each file would load the sources again. Some long tests change the
          // environment of their process.
          isolate: isLong,
        },
      },
      {
        extends: true,
        test: {
          name: 'units',
          include: ['src/**/*.test.ts', 'web/**/*.test.ts'],
          // The code has no state outside of its objects, so that its tests can share a process.
          isolate: false,
        },
      },
    ],
  },
});
