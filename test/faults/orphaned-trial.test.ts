/** A version on trial does not outlive its launcher (ADR 0045). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LAUNCH } from '../../src/adapters/versions/launch.ts';
import { ensureBuilt, PROGRAM } from '../rig/tendril-process.ts';

test('a version whose launcher exits while it loads leaves the data directory alone', async () => {
  await ensureBuilt();
  const directory = await mkdtemp(join(tmpdir(), 'tendril-trial-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const version = join(dirname(PROGRAM), '../dist/tendril.js');
  const flags = ['--data-dir', directory, '--listen', '127.0.0.1:0', '--no-save-context'];
  const trial = spawn(process.execPath, [version, 'up', ...flags], {
    env: { ...process.env, [LAUNCH.previous]: '1' },
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  onTestFinished(() => void trial.kill('SIGKILL'));
  trial.disconnect();
  expect(await once(trial, 'exit')).toEqual([0, null]);
  expect(await readdir(directory)).toEqual([]);
});
