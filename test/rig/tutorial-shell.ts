/** The shell in which a test follows a tutorial. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { until } from './until.ts';

export const CHECKOUT = join(import.meta.dirname, '../..');
export const STEP_LIMIT_MS = 90_000;
const END_OF_STEP = /^exit code (\d+)\n/m;

/**
 * The shell has its own network, so the tutorial's port is free, and its own process ids, so
 * nothing outlives a failed test. The returned function runs commands and resolves with their
 * standard output. It rejects as soon as one of them fails.
 */
export function startShell(): (commands: string) => Promise<string> {
  const namespaces = ['--net', '--pid', '--kill-child', '--mount-proc'];
  const shell = spawn('unshare', [...namespaces, 'bash'], { cwd: CHECKOUT });
  const exited = once(shell, 'exit');
  onTestFinished(async () => {
    shell.kill('SIGKILL');
    await exited;
  });
  let stdout = '';
  let stderr = '';
  shell.stdout.setEncoding('utf8').on('data', (text) => (stdout += text));
  shell.stderr.setEncoding('utf8').on('data', (text) => (stderr += text));
  return async (commands) => {
    stdout = '';
    stderr = '';
    const trap = `trap 'echo "exit code $?"; return' ERR`;
    const step = `step() { ${trap}\n${commands}\necho 'exit code 0'; }; step </dev/null; trap - ERR\n`;
    shell.stdin.write(step);
    const end = await until(
      commands,
      () => END_OF_STEP.exec(stdout),
      STEP_LIMIT_MS,
      () => stderr,
    );
    if (end[1] !== '0') throw new Error(`${commands}${stdout}${stderr}`);
    return stdout.slice(0, end.index);
  };
}
