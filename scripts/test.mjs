/**
 * Checks the whole repository, fastest step first: `npm test`. Other arguments check less:
 *
 *  - FILTER ...: the tests of these files only.
 *  - --core: the types and tests of `src/core`, and the tests of the code's style.
 *  - --long: the tests that have a long series, with it (test/rig/series.ts), and those in
 *    test/long.
 *  - --only STEP: one step, which is types, lint, unused, build, tests, or format. Format corrects
 *    what lint finds.
 *
 * Tests run against real programs. What is missing is installed first.
 */
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { installDependencies } from './steps/install.mjs';
import { root } from './steps/root.mjs';
import { run, runNode } from './steps/run.mjs';

const BIOME = 'node_modules/@biomejs/biome/bin/biome';

// Tests write to this folder only. It is deleted at the end, with the remains of failed tests.
const folder = mkdtempSync(join(tmpdir(), 'tendril-'));
// Some tests run programs as other users, which need the rights that /tmp gives.
chmodSync(folder, 0o1777);
process.env.TMPDIR = folder;
process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
const results = join(folder, 'results.json');

const words = process.argv.slice(2);
const isLong = words[0] === '--long';
const isCore = words[0] === '--core';
const only = words[0] === '--only' ? words[1] : null;

/** The core is checked again without the types of Node. The dashboard has those of a browser. */
const typeProjects = isCore ? ['src/core'] : ['.', 'src/core', 'web'];

const steps = {
  types: () =>
    firstFailure(
      typeProjects.map((path) => () => runNode('node_modules/typescript/bin/tsc', ['-p', path])),
    ),
  lint: () => runNode(BIOME, ['check', '--error-on-warnings']),
  unused: () => runNode('node_modules/knip/bin/knip.js', []),
  build: () => runNode('scripts/build.mjs', ['--if-needed']),
  tests: (filters) =>
    runNode('node_modules/vitest/vitest.mjs', [
      ...(isLong
        ? ['related', 'test/rig/series.ts', ...longTests(), '--run']
        : ['run', ...filters]),
      '--reporter=default',
      '--reporter=json',
      `--outputFile.json=${results}`,
    ]),
};
const format = () => runNode(BIOME, ['check', '--write']);

if (isLong) process.env.TENDRIL_TEST_SERIES = 'long';
const filters = isCore ? ['src/core/', 'test/tidy/'] : only === null ? words : words.slice(2);
const names = chosenSteps();
const chosen = Object.entries({ ...steps, format }).filter(([name]) => names.includes(name));
if (chosen.length === 0) {
  process.stderr.write(`There is no step ${only}: ${Object.keys(steps).join(', ')}, format.\n`);
  process.exit(2);
}

// Debian has dockerd, mosquitto and ip there, and the PATH of a user does not.
process.env.PATH += ':/usr/sbin:/sbin';

installDependencies();
if (only === null && !isCore) {
  const code = await run('sh', ['scripts/install-test-tools.sh']);
  // The chosen tests may not need the missing programs.
  if (code !== 0 && (isLong || filters.length === 0)) process.exit(code);
}

let failed = null;
for (const [name, step] of chosen) {
  const startMs = performance.now();
  process.stderr.write(`== ${name}\n`);
  const code = await step(filters);
  process.stderr.write(
    `== ${name} ${code === 0 ? 'passed' : 'FAILED'} after ${((performance.now() - startMs) / 1000).toFixed(1)} s\n`,
  );
  if (code !== 0) {
    failed = name;
    process.exitCode = code;
    break;
  }
}
if (only === null || only === 'tests') report();

function longTests() {
  return readdirSync(join(root, 'test/long')).map((name) => `test/long/${name}`);
}

function chosenSteps() {
  if (isCore) return ['types', 'tests'];
  if (isLong) return ['build', 'tests'];
  return only === null ? Object.keys(steps) : [only];
}

/** Prints the tests that failed, and the counts as the last line. */
function report() {
  let passed = 0;
  let notPassed = failed === null ? 0 : 1;
  if (existsSync(results)) {
    const counts = JSON.parse(readFileSync(results, 'utf8'));
    passed = counts.numPassedTests;
    // A file that could not be loaded fails without a test of its own.
    notPassed = Math.max(notPassed, counts.numFailedTests);
    if (failed !== null) process.stdout.write(notPassedTests(counts.testResults));
  }
  process.stdout.write(
    `${failed === null ? '' : `The step "${failed}" failed.\n`}${passed} passed, ${notPassed} failed\n`,
  );
}

/** One line for each test that failed, or that did not end because its process ended. */
function notPassedTests(files) {
  const lines = files.flatMap(({ name, message, assertionResults }) => {
    const tests = assertionResults.filter(({ status }) => !['passed', 'skipped'].includes(status));
    const file = relative(root, name);
    if (tests.length === 0) return message ? [`${file}: ${message}`] : [];
    return tests.map(
      ({ status, fullName }) =>
        `${file}: ${status === 'failed' ? 'failed' : 'did not end'}: ${fullName}`,
    );
  });
  return lines.map((line) => `${line}\n`).join('');
}

async function firstFailure(tasks) {
  for (const task of tasks) {
    const code = await task();
    if (code !== 0) return code;
  }
  return 0;
}
