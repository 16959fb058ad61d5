/** Runs test files in one process of Vitest, and reads their results. */
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runNode } from './run.mjs';

/**
 * Resolves with `{ files, errors, isInterrupted }`: the result of each file, as
 * results-reporter.mjs writes it, and the errors that belong to no file.
 */
export async function runVitest(paths, stdio = 'inherit') {
  // Tests write to this folder only. It is deleted with the remains of failed tests.
  const folder = mkdtempSync(join(tmpdir(), 'tendril-'));
  // Some tests run programs as other users, which need the rights that /tmp gives.
  chmodSync(folder, 0o1777);
  const path = join(folder, 'results.json');
  try {
    const code = await runNode(
      'node_modules/vitest/vitest.mjs',
      ['run', ...paths, '--reporter=default', '--reporter=./scripts/steps/results-reporter.mjs'],
      { stdio, env: { ...process.env, TMPDIR: folder, TENDRIL_TEST_RESULTS: path } },
    );
    const { files, errors } = existsSync(path)
      ? JSON.parse(readFileSync(path, 'utf8'))
      : { files: [], errors: [] };
    const isInterrupted = code > 128;
    // A retry must not hide a failure that the results do not explain.
    if (isInterrupted || (code !== 0 && errors.length === 0 && !files.some(hasFailed)))
      errors.push(`Vitest exited with code ${code}.`);
    return { files, errors, isInterrupted };
  } finally {
    try {
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    } catch (error) {
      // A mount that a failed test has left must not end the run of the others.
      process.stderr.write(`${folder} could not be removed: ${error.message}\n`);
    }
  }
}

export function hasFailed({ failures }) {
  return failures.length > 0;
}
