/**
 * Reports the line coverage of src/ by folder, including the `tendril` processes that tests start.
 *
 *   npm run coverage                 runs every tier except the long one
 *   npm run coverage -- FILTER ...   runs the test files whose path contains a filter
 *
 * Prints the report, and writes it to coverage/folders.txt. coverage/lcov.info has every line.
 */
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ChildCoverage, formatFolders, formatLcov, mergeCoverage } from './steps/coverage.mjs';
import { installDependencies } from './steps/install.mjs';
import { root } from './steps/root.mjs';
import { run, runNode } from './steps/run.mjs';
import { listTests } from './steps/tiers.mjs';

const COLLECT_INTERVAL_MS = 10_000;

function exitOnFailure(code) {
  if (code !== 0) process.exit(code);
}

const folder = mkdtempSync(join(tmpdir(), 'tendril-'));
process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
const profiles = join(folder, 'profiles');
mkdirSync(profiles);
// Some tests run programs as other users.
for (const path of [folder, profiles]) chmodSync(path, 0o1777);
process.env.TMPDIR = folder;
process.env.TENDRIL_TEST_CHILD_PROFILES = profiles;
process.env.PATH += ':/usr/sbin:/sbin';

const filters = process.argv.slice(2);
installDependencies();
if (filters.length === 0) exitOnFailure(await run('sh', ['scripts/install-test-tools.sh']));
exitOnFailure(await runNode('scripts/build.mjs', ['--source-maps', 'tendril']));

// Thousands of processes write a megabyte each, so collect their profiles while the tests run.
const children = new ChildCoverage(join(root, 'dist'));
const timer = setInterval(() => children.collect(profiles), COLLECT_INTERVAL_MS);
const allFiles = listTests().flatMap(({ path, tier }) => (tier === 'long' ? [] : [path]));
process.exitCode = await runNode('node_modules/vitest/vitest.mjs', [
  'run',
  '--coverage',
  ...(filters.length > 0 ? filters : allFiles),
]);
clearInterval(timer);
children.collect(profiles);

const inWorkers = JSON.parse(readFileSync(join(root, 'coverage/coverage-final.json'), 'utf8'));
const files = mergeCoverage(inWorkers, children.findExecutedLines(), root);
const report = formatFolders(files);
writeFileSync(join(root, 'coverage/folders.txt'), report);
writeFileSync(join(root, 'coverage/lcov.info'), formatLcov(files));
process.stdout.write(`\n${report}`);
