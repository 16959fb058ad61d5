/**
 * A Vitest reporter that writes the results by file to $TENDRIL_TEST_RESULTS. Vitest's own JSON
 * omits unhandled errors and the time spent in hooks.
 */
import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { root } from './root.mjs';

export default class ResultsReporter {
  onTestRunEnd(modules, unhandledErrors) {
    const paths = new Set(modules.map(({ moduleId }) => moduleId));
    const files = modules.map((module) =>
      resultOf(
        module,
        unhandledErrors.filter((error) => error.VITEST_TEST_PATH === module.moduleId),
      ),
    );
    const errors = unhandledErrors.filter((error) => !paths.has(error.VITEST_TEST_PATH));
    const results = { files, errors: errors.map(firstLine) };
    writeFileSync(process.env.TENDRIL_TEST_RESULTS, JSON.stringify(results));
  }
}

function resultOf(module, unhandledErrors) {
  const tests = [...module.children.allTests()];
  const namesIn = (state) =>
    tests.filter((test) => test.result().state === state).map(({ fullName }) => fullName);
  // A file can also fail while it loads, and in a hook.
  const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
  const { collectDuration, duration } = module.diagnostic();
  return {
    path: relative(root, module.moduleId),
    durationMs: collectDuration + duration,
    passed: namesIn('passed').length,
    failures: [
      ...namesIn('failed').map((name) => `failed: ${name}`),
      ...namesIn('pending').map((name) => `did not end: ${name}`),
      ...[...errors, ...unhandledErrors].map((error) => `error: ${firstLine(error)}`),
    ],
  };
}

function firstLine(error) {
  return String(error.message).split('\n')[0];
}
