/**
 * Runs `tendril node shell` on the machine, as the user of tendril (ADR 0043).
 *
 *  - debug/node-may-forbid-shell: A node that forbids shells starts none, whatever its orchestrator
 *    requests. A pinned upgrade key forbids them by default, because a shell could replace the key.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { PassThrough, pipeline } from 'node:stream';
import { signalProcess } from '../../../adapters/shared/linux/proc.ts';
import { startInTerminal } from '../../../adapters/shared/linux/terminal.ts';
import { exitOf } from '../../../adapters/shared/supervisor/run.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { CommandRequest, RunningCommand } from '../../../ports/runtime.ts';
import type { Profile } from '../../../server/up/profile.ts';
import type { DebugAction } from '../core/schema.ts';
import type { DebugSession } from './debug-session.ts';

export type ShellPolicy = Pick<Profile, 'shell' | 'upgradeKey'>;

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Resolves to the exit code. */
export async function runShell(
  session: DebugSession,
  action: Extract<DebugAction, { type: 'shell' }>,
  { shell, upgradeKey }: ShellPolicy,
): Promise<number> {
  if (!(shell ?? upgradeKey === undefined)) {
    const flag = shell === false ? '--no-shell' : '--upgrade-key';
    throw new CodedError(
      'forbidden',
      `the node forbids shells, because it was started with ${flag}`,
    );
  }
  const command = action.command ?? [existsSync('/bin/bash') ? '/bin/bash' : '/bin/sh', '-l'];
  const { exitCode } = await session.runCommand(action, (streams) => {
    const request = { command, signal: session.signal, streams };
    return streams.terminal
      ? startInTerminal(startOnHost, request, streams, streams.terminal)
      : startOnHost(request);
  });
  return exitCode ?? 1;
}

async function startOnHost({ command, signal, streams }: CommandRequest): Promise<RunningCommand> {
  signal.throwIfAborted();
  // The environment is not inherited, because it may contain a join token. The shell reports a
  // missing program with the usual message and exit code.
  const env = { PATH, HOME: homedir(), LANG: 'C.UTF-8' };
  const child = spawn('/bin/sh', ['-c', 'exec "$@"', 'sh', ...command], {
    cwd: '/',
    detached: true,
    env,
  });
  const { pid, stderr, stdin, stdout } = child;
  if (pid === undefined) throw new CodedError('runtime_failed', String(await once(child, 'error')));
  const output = stdout.pipe(new PassThrough());
  const kill = (): void => {
    signalProcess(-pid, 'SIGKILL');
    // A process that has left the group may keep the pipes open.
    stdout.unpipe().destroy();
    stderr.destroy();
    output.end();
  };
  signal.addEventListener('abort', kill);
  child.once('close', () => signal.removeEventListener('abort', kill));
  if (streams) pipeline(streams.input, stdin, () => undefined); // a command need not read its input
  const passErrors = async (): Promise<void> => {
    for await (const bytes of stderr) await streams?.writeErrors(bytes);
  };
  const ended = Promise.all([once(child, 'close'), passErrors().catch(() => undefined)]);
  return { output, exit: ended.then(() => exitOf(child.exitCode, child.signalCode, [])) };
}
