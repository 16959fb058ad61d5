/** Replaces the current process using execve(2). */
import { execFile } from 'node:child_process';
import { realpath } from 'node:fs/promises';
import { promisify } from 'node:util';
import { must } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { NodeBuild } from './version-folders.ts';

const PROBE_TIMEOUT_MS = 60_000;

/**
 * Checks that the files from which this process started still exist. A process can outlive them,
 * and without them no version could start.
 */
export async function checkReplaceable(): Promise<void> {
  const [, launcher = ''] = process.argv;
  for (const path of [process.execPath, launcher, '.'])
    await realpath(path).catch((error: unknown) => {
      const missing = path === '.' ? 'its working directory' : path;
      const problem = `the node could not restart: ${missing} is gone. Restart it manually`;
      throw new CodedError('conflict', problem, [], error);
    });
}

/** Rejects unless the build runs on this machine, because there is no way back from execve. */
export async function checkNodeStarts({ executable, version }: NodeBuild): Promise<void> {
  const options = { killSignal: 'SIGKILL', timeout: PROBE_TIMEOUT_MS } as const;
  const problem = await promisify(execFile)(
    executable,
    ['-p', 'process.versions.node'],
    options,
  ).then(
    ({ stdout }) => (stdout.trim() === version ? null : 'it has another version'),
    ({ code, signal, stderr }) =>
      code === 'EACCES'
        ? 'mount the data directory without noexec'
        : stderr?.trim().split('\n')[0]?.replaceAll(executable, 'node') ||
          `it ended with ${signal ?? code}`,
  );
  if (problem !== null)
    throw new CodedError('invalid_package', `Node ${version} does not start here: ${problem}`);
}

/**
 * Starts this program again with the same arguments. The process keeps its id, so systemd, a
 * container engine and a shell notice nothing.
 */
export function replaceProcess(env: NodeJS.ProcessEnv, executable = process.execPath): never {
  const words = [executable, ...process.execArgv, ...process.argv.slice(1)];
  return must(process.execve, 'execve')(executable, words, env);
}
