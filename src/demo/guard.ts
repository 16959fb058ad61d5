/**
 * Removes all processes and files of the demo, however it ends. The guard is a process in its own
 * session that reads from a pipe. The kernel closes the pipe when the demo ends, also after
 * SIGKILL. Then the guard cleans up.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { PROGRAM } from './plan.ts';
import { killAll } from './processes.ts';

export const SWEEP = '--sweep';

export interface Guard {
  /** Resolves when everything is removed. Rejects with the output of the guard if it fails. */
  end(): Promise<void>;
}

export function startGuard(directory: string): Guard {
  // A shell waits, because it needs less memory than Node. `read` ends with the pipe.
  const guard = spawn(
    '/bin/sh',
    ['-c', 'read -r _; exec "$@"', 'sh', process.execPath, PROGRAM, SWEEP, directory],
    {
      cwd: '/',
      detached: true,
      stdio: ['pipe', 'ignore', 'pipe'],
    },
  );
  let output = '';
  guard.stderr.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  const ended = once(guard, 'exit');
  return {
    async end() {
      guard.stdin.end();
      const [code] = await ended;
      if (code !== 0)
        throw new Error(output.trim() || `the clean-up process exited with code ${code}`);
    },
  };
}

/** The work of the guard, after the demo has ended. */
export async function sweep(directory: string): Promise<void> {
  await killAll(directory);
  await rm(directory, { recursive: true, force: true, maxRetries: 3 });
}
