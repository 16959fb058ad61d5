/** The tests that Stryker runs against each mutant: the unit tests of every `core` folder. */
export default {
  test: {
    include: ['src/**/core/**/*.test.ts'],
    isolate: false,
    // A test that timed out on a slow machine would count as having detected the mutant.
    testTimeout: 0,
  },
};
