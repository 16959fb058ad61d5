/**
 * Checks the repository, fastest step first. Without arguments, this is `npm test`.
 *
 *  - --fast, --faults, --long: the other tiers (ADR 0060).
 *  - --core: the types and tests of each `core` folder, and the tests of the code's style.
 *  - --only STEP: one step, which is types, lint, unused, build, tests, node24, or format. Format
 *    corrects what lint finds, and node24 runs the fast tier on Node 24.
 *  - FILTER ...: only the test files whose path contains a filter, from any tier.
 *
 * Tests run against real programs. Missing ones are installed before the tests start.
 */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { installDependencies } from './steps/install.mjs';
import { run, runNode } from './steps/run.mjs';
import { countTests, describeOutcome, runTests } from './steps/tests.mjs';

const BIOME = 'node_modules/@biomejs/biome/bin/biome';
const ALL_STEPS = ['types', 'lint', 'unused', 'build', 'tests'];

/** `--faults` repeats nothing of `npm test`, because CI runs both. */
const MODES = {
  '--core': { steps: ['types', 'tests'], tiers: [], needsTools: false },
  '--fast': { steps: ALL_STEPS, tiers: ['fast'], needsTools: false },
  '--main': { steps: ALL_STEPS, tiers: ['fast', 'main'], needsTools: true },
  '--faults': { steps: ['build', 'tests'], tiers: ['faults'], needsTools: true },
  '--long': { steps: ['build', 'tests', 'node24'], tiers: ['long'], needsTools: true },
};

// Tests write to this folder only. It is deleted at the end, with the remains of failed tests.
const folder = mkdtempSync(join(tmpdir(), 'tendril-'));
// Some tests run programs as other users, which need the rights that /tmp gives.
chmodSync(folder, 0o1777);
process.env.TMPDIR = folder;
process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));

const words = process.argv.slice(2);
const flag = Object.hasOwn(MODES, words[0]) ? words.shift() : '--main';
const mode = MODES[flag];
const only = words[0] === '--only' ? words.splice(0, 2)[1] : null;
const filters = flag === '--core' ? ['/core/', 'test/tidy/'] : words;

/** The core is checked again without the types of Node. The dashboard has those of a browser. */
const typeProjects = flag === '--core' ? ['src/core'] : ['.', 'src/core', 'web'];

let outcome = { files: [], flaky: [], errors: [] };
const steps = {
  types: () =>
    firstFailure(
      typeProjects.map((path) => () => runNode('node_modules/typescript/bin/tsc', ['-p', path])),
    ),
  lint: () => runNode(BIOME, ['check', '--error-on-warnings']),
  unused: () => runNode('node_modules/knip/bin/knip.js', []),
  build: () => runNode('scripts/build.mjs', ['--if-needed']),
  tests: async () => {
    outcome = await runTests(mode.tiers, filters);
    return countTests(outcome).failed === 0 ? 0 : 1;
  },
  node24: async () => (await import('./steps/packaged-node.mjs')).testOnPackagedNode(filters),
  format: () => runNode(BIOME, ['check', '--write']),
};

if (only !== null && !Object.hasOwn(steps, only)) {
  process.stderr.write(`There is no step ${only}: ${Object.keys(steps).join(', ')}.\n`);
  process.exit(2);
}

if (flag === '--long') process.env.TENDRIL_TEST_SERIES = 'long';
// Debian has dockerd, mosquitto and ip there, and the PATH of a user does not.
process.env.PATH += ':/usr/sbin:/sbin';

installDependencies();
// Only the tests need these programs, so the other steps run during the installation.
const toolsInstallation =
  only === null && mode.needsTools ? run('sh', ['scripts/install-test-tools.sh']) : 0;

let failedStep = null;
for (const name of only === null ? mode.steps : [only]) {
  if (name === 'node24' && only === null && filters.length > 0) continue;
  // The chosen tests may not need the missing programs.
  if (name === 'tests' && (await toolsInstallation) !== 0 && filters.length === 0) {
    process.stderr.write('The tests cannot run on this machine, for the reason shown above.\n');
    process.exit(1);
  }
  const startMs = performance.now();
  process.stderr.write(`== ${name}\n`);
  const code = await steps[name]();
  process.stderr.write(
    `== ${name} ${code === 0 ? 'passed' : 'FAILED'} after ${((performance.now() - startMs) / 1000).toFixed(1)} s\n`,
  );
  if (code !== 0) {
    failedStep = name;
    process.exitCode = code;
    break;
  }
}
await toolsInstallation;
if (only === null || only === 'tests') report();

/** The counts are the last line. A failure of another step counts as one failure. */
function report() {
  const { passed, failed } = countTests(outcome);
  const lines = [
    ...describeOutcome(outcome),
    ...(failedStep === null ? [] : [`The step "${failedStep}" failed.`]),
    `${passed} passed, ${Math.max(failed, failedStep === null ? 0 : 1)} failed`,
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
}

async function firstFailure(tasks) {
  for (const task of tasks) {
    const code = await task();
    if (code !== 0) return code;
  }
  return 0;
}
