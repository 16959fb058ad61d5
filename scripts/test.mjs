/** Checks the repository, fastest step first. Without arguments, this is `npm test`. */
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { NODE_VERSION } from './packages/node.mjs';
import { installDependencies } from './steps/install.mjs';
import { installPackagedNode } from './steps/packaged-node.mjs';
import { run, runNode } from './steps/run.mjs';
import { countTests, describeOutcome, runTests } from './steps/tests.mjs';
import { chooseTests, listShards } from './steps/tiers.mjs';

const BIOME = 'node_modules/@biomejs/biome/bin/biome';
const ALL_STEPS = ['types', 'lint', 'unused', 'build', 'tests'];

/** `faults` repeats nothing of `npm test`, because CI runs both. */
const MODES = {
  core: { steps: ['types', 'tests'], tiers: ['fast'], isSystem: false },
  fast: { steps: ALL_STEPS, tiers: ['fast'], isSystem: false },
  main: { steps: ALL_STEPS, tiers: ['fast', 'main'], isSystem: true },
  faults: { steps: ['build', 'tests'], tiers: ['faults'], isSystem: true },
  long: { steps: ['build', 'tests'], tiers: ['long'], isSystem: true },
};

const HELP = `npm test -- [OPTION ...] [SHARD | FILTER ...]
The same goes for npm run test:core, test:fast, test:faults and test:long.

  SHARD        one area of the long tier: ${listShards().join(', ')}
  FILTER       the test files whose path contains it; with npm test, those of any tier
  --resume     skips the long files that have passed on this commit
  --own-node   runs the system tests on this Node instead of ${NODE_VERSION}, which the packages contain
  --only STEP  one step: ${ALL_STEPS.join(', ')}, or format, which corrects what lint finds
`;

const steps = {
  types: async () => {
    // The core is checked again without the types of Node. The dashboard has those of a browser.
    for (const path of modeName === 'core' ? ['src/core'] : ['.', 'src/core', 'web']) {
      const code = await runNode('node_modules/typescript/bin/tsc', ['-p', path]);
      if (code !== 0) return code;
    }
    return 0;
  },
  lint: () => runNode(BIOME, ['check', '--error-on-warnings']),
  unused: () => runNode('node_modules/knip/bin/knip.js', []),
  build: () => runNode('scripts/build.mjs', ['--if-needed']),
  tests: async () => {
    outcome = await runTests(tests, { isResumed: options.resume });
    return countTests(outcome).failed === 0 ? 0 : 1;
  },
  format: () => runNode(BIOME, ['check', '--write']),
};

const startedMs = performance.now();
const { modeName, options, tests, isFiltered } = readArguments();
const mode = MODES[modeName];
const chosenSteps = options.only ? [options.only] : mode.steps;
const isSystem = mode.isSystem && chosenSteps.includes('tests');
let outcome = { files: [], errors: [] };

if (isSystem && !options['own-node']) await continueOnPackagedNode();
// Debian has dockerd, mosquitto and ip in these folders, and the PATH of a user does not.
process.env.PATH = `${dirname(process.execPath)}:${process.env.PATH}:/usr/sbin:/sbin`;

installDependencies();
// Only the tests need these programs, so the other steps run during the installation.
const longTools = tests.some(({ tier }) => tier === 'long') ? ['long'] : [];
const toolsInstallation =
  isSystem && !options.only ? run('sh', ['scripts/install-test-tools.sh', ...longTools]) : 0;

let failedStep = null;
for (const name of chosenSteps) {
  // Tests that a filter has chosen may not need the missing programs.
  if (name === 'tests' && (await toolsInstallation) !== 0 && !isFiltered) {
    process.stderr.write('The tests cannot run on this machine, for the reason shown above.\n');
    process.exit(1);
  }
  const startMs = performance.now();
  process.stderr.write(`== ${name}${name === 'tests' ? ` on ${describeNode()}` : ''}\n`);
  const code = await steps[name]();
  process.stderr.write(`== ${name} ${code === 0 ? 'passed' : 'FAILED'} after ${since(startMs)}\n`);
  if (code !== 0) {
    failedStep = name;
    process.exitCode = code;
    break;
  }
}
await toolsInstallation;
if (chosenSteps.includes('tests')) report();

function readArguments() {
  try {
    const flags = [...Object.keys(MODES), 'resume', 'own-node', 'help'];
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        ...Object.fromEntries(flags.map((flag) => [flag, { type: 'boolean' }])),
        only: { type: 'string' },
      },
    });
    if (values.help) {
      process.stdout.write(HELP);
      process.exit(0);
    }
    if (values.only !== undefined && !Object.hasOwn(steps, values.only))
      throw new Error(`There is no step ${values.only}.`);
    const modeName = Object.keys(MODES).find((name) => values[name]) ?? 'main';
    const words =
      modeName === 'core' && positionals.length === 0 ? ['/core/', 'test/tidy/'] : positionals;
    const tiers = modeName === 'main' && words.length > 0 ? null : MODES[modeName].tiers;
    const tests = chooseTests(tiers, words);
    if (values.resume && !tests.some(({ tier }) => tier === 'long'))
      throw new Error('Only the long tier stores results, so only that tier can be resumed.');
    return { modeName, options: values, tests, isFiltered: words.length > 0 };
  } catch (error) {
    process.stderr.write(`${error.message}\n\n${HELP}`);
    process.exit(2);
  }
}

/** Returns only if this process has to run the tests itself. */
async function continueOnPackagedNode() {
  if (process.versions.node === NODE_VERSION) return;
  let node;
  try {
    node = join(installPackagedNode(), 'bin/node');
  } catch (error) {
    const [reason] = error.message.split('\n');
    process.stderr.write(`Node ${NODE_VERSION} cannot be installed: ${reason}\n`);
    return;
  }
  process.exit(await run(node, process.argv.slice(1)));
}

function describeNode() {
  const isPackaged = process.versions.node === NODE_VERSION;
  const remark = isPackaged ? 'as in the packages' : `the packages have ${NODE_VERSION}`;
  return `Node ${process.versions.node} (${remark})`;
}

function since(startMs) {
  return `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
}

/** The counts are the last line. A failure of another step counts as one failure. */
function report() {
  const { passed, failed } = countTests(outcome);
  const lines = [
    ...describeOutcome(outcome),
    ...(failedStep === null ? [] : [`The step "${failedStep}" failed.`]),
    `Ran for ${since(startedMs)} on ${describeNode()}.`,
    `${passed} passed, ${Math.max(failed, failedStep === null ? 0 : 1)} failed`,
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
}
