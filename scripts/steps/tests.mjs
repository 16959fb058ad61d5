/** Runs test files with Vitest, retries failed end-to-end files once, and reports the outcome. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runNode } from './run.mjs';
import { listTests } from './tiers.mjs';

const SLOWEST_SHOWN = 15;

/**
 * Runs the files of `tiers`, or the files of any tier whose path contains one of `filters`.
 * Resolves with `{ files, flaky, errors }`: the last result of each file, the first result of each
 * file that passed only when retried, and the errors that belong to no file.
 */
export async function runTests(tiers, filters) {
  const tests = listTests();
  const paths = tests.filter(({ tier }) => tiers.includes(tier)).map(({ path }) => path);
  const isLong = filters.length === 0 && tiers.includes('long');
  const first = await (isLong
    ? runLongTier(tests, paths)
    : runVitest(['run', ...(filters.length > 0 ? filters : paths)]));
  const retriable = new Set(tests.filter(({ isRetried }) => isRetried).map(({ path }) => path));
  const retried = first.files.filter((file) => hasFailed(file) && retriable.has(file.path));
  if (retried.length === 0 || first.isInterrupted) return { ...first, flaky: [] };

  const retriedPaths = retried.map(({ path }) => path);
  process.stderr.write(`== retrying ${retriedPaths.join(' ')}\n`);
  const second = await runVitest(['run', ...retriedPaths], isLong ? 1 : undefined);
  const lastOf = (file) => second.files.find(({ path }) => path === file.path) ?? file;
  return {
    files: first.files.map(lastOf),
    flaky: retried.filter((file) => !hasFailed(lastOf(file))),
    errors: [...first.errors, ...second.errors],
  };
}

/** Runs `paths` and all long series. Files that fill the machine get it to themselves. */
async function runLongTier(tests, paths) {
  const alone = tests.filter(({ runsAlone }) => runsAlone).map(({ path }) => path);
  const others = alone.map((path) => `--exclude=${path}`);
  const first = await runVitest(['related', '--run', ...others, 'test/rig/series.ts', ...paths], 2);
  if (first.isInterrupted || alone.length === 0) return first;
  const second = await runVitest(['run', ...alone], 1);
  const [files, errors] = ['files', 'errors'].map((key) => [...first[key], ...second[key]]);
  return { files, errors, isInterrupted: second.isInterrupted };
}

export function countTests({ files, errors }) {
  return {
    passed: files.reduce((sum, { passed }) => sum + passed, 0),
    failed: files.reduce((sum, { failures }) => sum + failures.length, errors.length),
  };
}

/** The slowest files, the flaky ones and the failures, as lines. */
export function describeOutcome({ files, flaky, errors }) {
  const slowest = files.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, SLOWEST_SHOWN);
  const failuresOf = ({ path, failures }) => failures.map((failure) => `${path}: ${failure}`);
  const section = (title, lines) =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
  return [
    ...section(
      'Slowest files:',
      slowest.map(
        ({ path, durationMs }) => `${(durationMs / 1000).toFixed(1).padStart(6)} s  ${path}`,
      ),
    ),
    ...section('Flaky (failed, then passed when retried):', flaky.flatMap(failuresOf)),
    ...section('Failed:', [...files.flatMap(failuresOf), ...errors]),
  ];
}

function hasFailed({ failures }) {
  return failures.length > 0;
}

async function runVitest(words, workers) {
  // The flag --maxWorkers does not reach the projects of vitest.config.ts.
  if (workers !== undefined) process.env.VITEST_MAX_WORKERS = String(workers);
  const path = join(tmpdir(), 'results.json');
  rmSync(path, { force: true });
  process.env.TENDRIL_TEST_RESULTS = path;
  const code = await runNode('node_modules/vitest/vitest.mjs', [
    ...words,
    '--reporter=default',
    '--reporter=./scripts/steps/results-reporter.mjs',
  ]);
  const { files, errors } = existsSync(path)
    ? JSON.parse(readFileSync(path, 'utf8'))
    : { files: [], errors: [] };
  const isInterrupted = code > 128;
  // A retry must not hide a failure that the results do not explain.
  if (isInterrupted || (code !== 0 && errors.length === 0 && !files.some(hasFailed)))
    errors.push(`Vitest exited with code ${code}.`);
  return { files, errors, isInterrupted };
}
