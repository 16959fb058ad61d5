/**
 * The file `<folder>/exit`, which holds the exit code of a program that runs to completion. The
 * shell that wraps the program writes it (exec-chain.ts), so the code is recorded even if tendril
 * is not running at the time.
 */
import { chmodSync, chownSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RuntimeExit } from '../../ports/runtime.ts';
import { fileFailure } from '../shared/linux/io-errors.ts';
import type { InstanceFolders, NativeInstance } from '../shared/supervisor/instance.ts';
import { exitOf, type InstanceRun, shellExit, unwitnessedExit } from '../shared/supervisor/run.ts';
import { readStart } from './instance-files.ts';
import type { RunAs } from './launcher.ts';

export const EXIT_FILE = 'exit';
/** More than enough for a line with an exit code. */
const READ_BYTES = 8;

/**
 * Creates the exit file, and returns its path in the instance's mount namespace. The instance's
 * user may only write to it.
 */
export function createExitFile({ own }: InstanceFolders, runAs: RunAs): string {
  const file = join(own, EXIT_FILE);
  try {
    if (existsSync(file)) rmSync(file);
    writeFileSync(file, '', { mode: 0o600 });
    if (runAs.user) {
      chownSync(file, process.getuid?.() ?? 0, runAs.user.gid);
      chmodSync(file, 0o620);
    }
  } catch (error) {
    throw fileFailure(error, file);
  }
  return join(runAs.folders.own, EXIT_FILE);
}

/**
 * Describes the exit of an instance's leader (its main process) from the code or signal that
 * tendril received as its parent.
 */
export function leaderExit(
  { note }: NativeInstance,
  { cgroups }: InstanceRun,
  code: number | null,
  signal: NodeJS.Signals | null,
): RuntimeExit {
  const isShell = note !== undefined && code !== null;
  return isShell ? shellExit(code, cgroups) : exitOf(code, signal, cgroups);
}

/**
 * Describes the exit of an instance's leader (its main process) when tendril was not its parent and
 * so received no exit code. Uses the exit file if there is one.
 */
export function missedExit(
  instance: NativeInstance,
  { cgroups }: InstanceRun,
  when: 'while down' | 'while adopted',
): RuntimeExit {
  return readExit(instance, cgroups) ?? unwitnessedExit(when, cgroups);
}

/**
 * Reads the exit from the instance's exit file. Returns null if there is no such file, or if the
 * shell was killed before it wrote the code.
 */
function readExit(
  { folders, note }: NativeInstance,
  cgroups: readonly string[],
): RuntimeExit | null {
  const exitCode = note === undefined ? null : readExitCode(folders);
  return exitCode === null ? null : shellExit(exitCode, cgroups);
}

/** Returns null if no exit code was written. */
export function readExitCode({ own }: InstanceFolders): number | null {
  const text = readStart(join(own, EXIT_FILE), READ_BYTES)?.toString() ?? '';
  return /^\d{1,3}\n$/.test(text) ? Number(text) : null;
}

/**
 * Writes the exit code on behalf of a program that was killed before the code could be recorded.
 */
export function writeExitCode({ own }: InstanceFolders, exitCode: number): void {
  try {
    writeFileSync(join(own, EXIT_FILE), `${exitCode}\n`);
  } catch {
    // The disk is full. After a restart the code is unknown.
  }
}
