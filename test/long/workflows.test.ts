/** Checks the GitHub Actions workflows with actionlint. */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const FOLDER = join(import.meta.dirname, '../../.github/workflows');

test('actionlint accepts every workflow', () => {
  const { error, status, stdout, stderr } = spawnSync('actionlint', readdirSync(FOLDER), {
    cwd: FOLDER,
    encoding: 'utf8',
  });
  if (error)
    throw new Error(
      'This test needs actionlint on the PATH. Debian does not package it: install it from conda-forge or Homebrew, or with go install.',
      { cause: error },
    );
  expect(status, stdout + stderr).toBe(0);
});
