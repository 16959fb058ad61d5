/** `tendril up` exits after SIGTERM even if a read from its disk never returns. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { openDataDirectory } from '../../src/adapters/file-store/data-directory.ts';
import { ensureBuilt, PROGRAM } from '../rig/tendril-process.ts';

test('a node that hangs exits by force, and says so', { timeout: 90_000 }, async () => {
  await ensureBuilt();
  const directory = await mkdtemp(join(tmpdir(), 'tendril-hang-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await (await openDataDirectory(directory)).release();
  await mkdir(join(directory, 'documents'));
  const profile = join(directory, 'documents/node.json');
  execFileSync('mkfifo', [profile]);
  const node = spawn(process.execPath, [PROGRAM, 'up', '--data-dir', directory]);
  onTestFinished(() => void node.kill('SIGKILL'));
  const stderr = text(node.stderr);
  // This resolves when the node opens the pipe. Its read then blocks, because nothing is written.
  const pipe = await open(profile, 'w');
  onTestFinished(() => pipe.close());
  node.kill('SIGTERM');
  expect(await once(node, 'exit')).toEqual([null, 'SIGKILL']);
  expect(await stderr).toContain('stopping took more than 30 s');
});
