/** One run of an instance: starting its leader, finding its processes, explaining its exit. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { must } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { RuntimeExit } from '../../../ports/runtime.ts';
import { ranOutOfMemory } from '../linux/cgroup.ts';
import { ioErrorCode } from '../linux/io-errors.ts';
import { isEnded, readStat } from '../linux/proc.ts';

const ENDED_MEANWHILE = 'exited while tendril was not running';
const ENDED_ADOPTED = 'exited with an unknown code, because tendril was restarted in the meantime';

/** Where the processes of an instance are found. */
export interface ProcessScope {
  readonly cgroups: readonly string[];
  /** The generated user id; null when the instance has none. */
  readonly uid: number | null;
}

export interface InstanceRun extends ProcessScope {
  readonly pid: number;
  readonly startTicks: number;
  /** Null if the process was adopted. */
  readonly child: ChildProcess | null;
  stopRequested: boolean;
  /** null while the leader runs. */
  exit: RuntimeExit | null;
}

/**
 * Spawns the command chain in a new session. `files` lists the child's descriptors or new pipes,
 * starting at 1 (standard output).
 */
export function execute(
  { words: [shell, ...words], environment }: Chain,
  files: readonly (number | 'pipe')[],
  input: 'ignore' | 'pipe' = 'ignore',
): ChildProcess {
  try {
    return spawn(shell, words, {
      cwd: '/',
      env: environment,
      detached: true,
      stdio: [input, ...files],
    });
  } catch (error) {
    if (ioErrorCode(error) === 'E2BIG')
      throw new CodedError(
        'too_large',
        "the command and its environment exceed the kernel's size limit",
        [],
        error,
      );
    throw new CodedError('runtime_failed', 'the program cannot be executed', [], error);
  }
}

export async function startFailure(child: ChildProcess): Promise<CodedError> {
  const error = await new Promise<Error>((resolve) => child.once('error', resolve));
  return new CodedError(
    'runtime_failed',
    `cannot start a process (${ioErrorCode(error)})`,
    [],
    error,
  );
}

/**
 * Creates the `InstanceRun` for a newly spawned child. Must be called synchronously after
 * `execute`, because /proc shows an exited child only until Node reaps it.
 */
export function runOf(child: ChildProcess, { cgroups, uid }: ProcessScope): InstanceRun {
  const pid = must(child.pid, 'id of a process that runs');
  const { startTicks } = must(readStat(pid), `process ${pid}`);
  return { pid, startTicks, cgroups, uid, child, stopRequested: false, exit: null };
}

/** The run of a process that an earlier tendril process started. */
export function adoptedRun(
  { pid, startTicks, cgroups }: Pick<InstanceRun, 'pid' | 'startTicks' | 'cgroups'>,
  uid: number | null,
): InstanceRun {
  return { pid, startTicks, cgroups, uid, child: null, stopRequested: false, exit: null };
}

export function isAlive({ pid, startTicks }: InstanceRun): boolean {
  const stat = readStat(pid);
  // Reading also fails while file descriptors are short, which must not count as an exit.
  if (stat === null) return existsSync(`/proc/${pid}/stat`);
  return stat.startTicks === startTicks && !isEnded(stat);
}

export function exitOf(
  code: number | null,
  signal: NodeJS.Signals | null,
  cgroups: readonly string[],
): RuntimeExit {
  if (signal === null) return { exitCode: code, reason: `exited with code ${code}` };
  // The same convention as in shells and Docker.
  return { exitCode: 128 + constants.signals[signal], reason: killReason(signal, cgroups) };
}

export function killReason(signal: string, cgroups: readonly string[]): string {
  const cause = signal === 'SIGKILL' && ranOutOfMemory(cgroups) ? ' (out of memory)' : '';
  return `killed by ${signal}${cause}`;
}

/**
 * The exit of a process that is not tendril's child. The kernel reports the exit code only to the
 * parent.
 */
export function unwitnessedExit(
  when: 'while down' | 'while adopted',
  cgroups: readonly string[],
): RuntimeExit {
  if (ranOutOfMemory(cgroups))
    return { exitCode: null, reason: 'killed by SIGKILL (out of memory)' };
  return { exitCode: null, reason: when === 'while down' ? ENDED_MEANWHILE : ENDED_ADOPTED };
}

export interface Chain {
  readonly words: readonly [string, ...string[]];
  readonly environment: Readonly<Record<string, string>>;
}

/** Shells report termination by signal n as exit code 128 + n. */
const SIGNAL_BASE = 128;

/** Explains the exit code of the shell or monitor that wrapped the program. */
export function shellExit(exitCode: number, cgroups: readonly string[]): RuntimeExit {
  const signal = Object.entries(constants.signals).find(
    ([, number]) => SIGNAL_BASE + number === exitCode,
  )?.[0];
  if (signal === undefined) return { exitCode, reason: `exited with code ${exitCode}` };
  return { exitCode, reason: killReason(signal, cgroups) };
}
