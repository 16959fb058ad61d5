import { defineConfig } from 'vitest/config';

// With this variable, each start of Node takes 0.25 s instead of 0.08 s, and tests start thousands.
// Only npm connects to a server outside of this machine: see test/rig/npm-env.ts.
process.env.TENDRIL_TEST_CA_CERTS ??= process.env.NODE_EXTRA_CA_CERTS ?? '';
delete process.env.NODE_EXTRA_CA_CERTS;

// The servers of the tests are in network namespaces, which a developer's proxy cannot reach.
process.env.NO_PROXY = [
  process.env.NO_PROXY || process.env.no_proxy || '',
  '198.18.0.0/15,192.168.0.0/16,172.16.0.0/12,10.0.0.0/8',
].join();

// Orchestrators contact only the registries of the tests. Other images come from the engines.
process.env.TENDRIL_REGISTRIES = '127.0.0.1';
// No test may order a certificate from a real CA.
process.env.TENDRIL_ACME_HOSTS = '127.0.0.1';

const childProfiles = process.env.TENDRIL_TEST_CHILD_PROFILES;

/** Some of these change the environment of their process, or load broken copies of the sources. */
const ISOLATED = [
  'test/{broken,faults,fuzz,journeys,long,security}/**/*.test.ts',
  'src/features/*/e2e/**/*.test.ts',
];

/** For workers that run many files, and spend their time in the sources. */
const SHARED_PROCESS = {
  // A process for each file would load the sources again.
  isolate: false,
  // Vite turns each use of an import into a call, which V8 optimises less well.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // The other workers leave no core for a collector's threads.
  execArgv: ['--min-semi-space-size=32', '--single-threaded-gc'],
};

// This file knows all tests. scripts/steps/tiers.mjs says which command runs which.
export default defineConfig({
  test: {
    // A test waits for something to happen, never for time to pass: this is the limit of a hang,
    // not a schedule.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    pool: 'forks',
    // Each long file has its own Vitest, which would otherwise transform the sources again.
    fsModuleCache: true,
    // Many tests wait for processes and timeouts: on two cores, two more workers use that time.
    maxWorkers: 4,
    // `npm run coverage` sets this variable. The workers are already running when they get it, so
    // only the processes that tests start write V8 profiles.
    env: childProfiles === undefined ? {} : { NODE_V8_COVERAGE: childProfiles },
    coverage: {
      provider: 'v8',
      include: ['src/**/*.ts'],
      exclude: ['**/*.d.ts', '**/testing/**', '**/testing.ts'],
      reporter: ['json'],
      reportOnFailure: true,
    },
    // Projects run in the order of their names. The long tests come first, so that no worker is
    // left with one at the end.
    projects: [
      { extends: true, test: { name: 'isolated', include: ISOLATED } },
      {
        extends: true,
        test: {
          name: 'shared',
          include: ['test/**/*.test.ts'],
          exclude: ISOLATED,
          ...SHARED_PROCESS,
        },
      },
      {
        extends: true,
        test: {
          name: 'units',
          include: ['src/**/*.test.ts', 'web/**/*.test.ts'],
          exclude: ISOLATED,
          ...SHARED_PROCESS,
        },
      },
    ],
  },
});
