/**
 * Measures with Stryker how many small changes to src/core the unit tests detect. Mutating all of
 * the core would take days, so a seed chooses a sample of its lines.
 *
 *   npm run mutation [-- --lines 300 --seed 1]
 *
 * Prints each mutant that survived and the score, and writes coverage/mutation.json.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { installDependencies } from './steps/install.mjs';
import { root } from './steps/root.mjs';
import { runNode } from './steps/run.mjs';

const STRYKER = 'scripts/mutation/node_modules/@stryker-mutator';

const { lines, seed } = parseArgs({
  options: { lines: { type: 'string', default: '300' }, seed: { type: 'string', default: '1' } },
}).values;
if (!/^[1-9]\d*$/.test(lines)) {
  process.stderr.write(`--lines must be a positive integer, not "${lines}".\n`);
  process.exit(2);
}

/** Returns ranges such as `src/core/raft/raft.ts:7-7`. Mutants of several lines match none. */
function sampleLines() {
  return readdirSync(join(root, 'src/core'), { recursive: true })
    .filter((path) => path.endsWith('.ts') && !/\.(test|d)\.ts$|testing/.test(path))
    .flatMap((path) =>
      readFileSync(join(root, 'src/core', path), 'utf8')
        .split('\n')
        .map((_, index) => `src/core/${path}:${index + 1}-${index + 1}`),
    )
    .map((range) => ({ range, hash: createHash('sha256').update(`${seed} ${range}`).digest() }))
    .sort((a, b) => a.hash.compare(b.hash))
    .slice(0, Number(lines))
    .map(({ range }) => range);
}

const config = {
  mutate: sampleLines(),
  plugins: [join(root, STRYKER, 'vitest-runner/dist/src/index.js')],
  testRunner: 'vitest',
  vitest: { configFile: 'scripts/mutation/vitest.config.mjs', related: false },
  // A mutant of a module's constant would need all tests, because no single test covers it.
  ignoreStatic: true,
  // Stryker would rewrite this file with the compiler API of TypeScript 5, which is not installed.
  tsconfigFile: '',
  disableTypeChecks: false,
  ignorePatterns: ['/dist', '/packages', '/coverage'],
  tempDirName: 'coverage/stryker',
  dryRunTimeoutMinutes: 60,
  timeoutMS: 300_000,
  reporters: ['progress', 'clear-text', 'json'],
  clearTextReporter: { reportTests: false, logTests: false },
  jsonReporter: { fileName: 'coverage/mutation.json' },
};

installDependencies();
installDependencies(join(root, 'scripts/mutation'));
const configPath = join(root, 'coverage/stryker.json');
mkdirSync(join(root, 'coverage'), { recursive: true });
writeFileSync(configPath, JSON.stringify(config));
process.exitCode = await runNode(`${STRYKER}/core/bin/stryker.js`, ['run', configPath]);
