/**
 * Runs test files, retries failed end-to-end files once, and reports the outcome. An outcome is
 * `{ files, errors }`. A file that passed only when retried has its first failures in `flaky`.
 */
import { runShards } from './shards.mjs';
import { hasFailed, runVitest } from './vitest.mjs';

const SLOWEST_SHOWN = 15;

/** `tests` are entries of `listTests`. Each runs as it does in a run of its whole tier. */
export async function runTests(tests, { isResumed }) {
  const first = await runTogether(tests.filter(({ tier }) => tier !== 'long'));
  const long = tests.filter(({ tier }) => tier === 'long');
  if (long.length === 0 || first.isInterrupted) return first;
  const second = await runShards(long, { isResumed });
  return {
    ...second,
    files: [...first.files, ...second.files],
    errors: [...first.errors, ...second.errors],
  };
}

async function runTogether(tests) {
  if (tests.length === 0) return { files: [], errors: [] };
  const first = await runVitest(tests.map(({ path }) => path));
  const retried = first.files
    .filter((file) => hasFailed(file) && tests.find(({ path }) => path === file.path)?.isRetried)
    .map(({ path }) => path);
  if (retried.length === 0 || first.isInterrupted) return first;

  process.stderr.write(`== retrying ${retried.join(' ')}\n`);
  const second = await runVitest(retried);
  const files = first.files.map((file) => {
    const again = second.files.find(({ path }) => path === file.path);
    return again ? { ...again, flaky: file.failures } : file;
  });
  return { ...second, files, errors: [...first.errors, ...second.errors] };
}

export function countTests({ files, errors }) {
  return {
    passed: files.reduce((sum, { passed }) => sum + passed, 0),
    failed: files.reduce((sum, { failures }) => sum + failures.length, errors.length),
  };
}

/** The slowest files, the shards, the flaky files and the failures, as lines. */
export function describeOutcome({ files, errors, shards = [] }) {
  const slowest = files.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, SLOWEST_SHOWN);
  const listed = (path, failures = []) => failures.map((failure) => `${path}: ${failure}`);
  const section = (title, lines) =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
  return [
    ...section(
      'Slowest files:',
      slowest.map(
        ({ path, durationMs }) => `${(durationMs / 1000).toFixed(1).padStart(6)} s  ${path}`,
      ),
    ),
    ...section('Shards:', shards),
    ...section(
      'Flaky (failed, then passed when retried):',
      files.filter((file) => !hasFailed(file)).flatMap(({ path, flaky }) => listed(path, flaky)),
    ),
    ...section('Failed:', [
      ...files.flatMap(({ path, failures }) => listed(path, failures)),
      ...errors,
    ]),
  ];
}
