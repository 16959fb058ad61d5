/**
 * Turns the exit code of QEMU into that of its guest.
 *
 *   0       the guest has powered off, has rebooted, or has crashed. The last event says which.
 *   2n + 1  the guest has written n to `isa-debug-exit`
 *   1       also: QEMU has failed. Only then it has written an error.
 */
import { closeSync, fstatSync, openSync, readSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { limits } from '../../../core/base/limits/limits.ts';
import type { RuntimeExit } from '../../../ports/runtime.ts';
import type { InstanceFolders } from '../launcher.ts';

/** The standard error of QEMU. */
export const ERRORS_FILE = 'qemu-errors';
/**
 * A monitor of QEMU reads commands from this name with `.in`, and writes its events to this name
 * with `.out`. So they are kept also while tendril does not run.
 */
export const EVENTS_FILES = 'qemu-events';
/** Contains the size that the log had when the present run began. */
export const LOG_START_FILE = 'log-start';
export const LOG_FILE = 'output.log';

/** A panic with its stack trace is shorter. */
const TAIL_BYTES = 16 * 1024;
/** Higher codes stand for signals. */
const EXIT_CODE_MAX = 127;
/** The unit of `blocks` in stat(2). */
const BLOCK_BYTES = 512;

export function guestExit(exit: RuntimeExit, { own }: InstanceFolders): RuntimeExit {
  const { exitCode } = exit;
  if (exitCode === 0) {
    const reason = findCrash(own);
    return reason === null ? exit : { exitCode: 1, reason };
  }
  if (exitCode === null || exitCode % 2 === 0 || exitCode > EXIT_CODE_MAX) return exit;
  const error = readTail(join(own, ERRORS_FILE))
    .split('\n')
    .find((line) => line !== '' && !/warning/i.test(line));
  if (exitCode === 1 && error !== undefined) {
    // QEMU repeats the option before the problem, and that of the disk is long.
    const line = error.replace(/[^ -~]/g, '');
    const start = line.indexOf('-blockdev {');
    const end = start < 0 ? -1 : line.indexOf('}: ', start);
    const reason = end < 0 ? line : `${line.slice(0, start)}spec.disk${line.slice(end + 1)}`;
    return { exitCode, reason: reason.slice(0, 200) };
  }
  const code = (exitCode - 1) / 2;
  return { exitCode: code, reason: `exited with code ${code}` };
}

/**
 * A guest can cause events and errors without end. QEMU goes on at its old position, so an emptied
 * file keeps its size, but takes no space.
 */
export function trimQemuFiles({ own }: InstanceFolders): void {
  for (const name of [ERRORS_FILE, `${EVENTS_FILES}.out`])
    try {
      const path = join(own, name);
      if (statSync(path).blocks * BLOCK_BYTES > limits.qemuOutputBytes) truncateSync(path);
    } catch {
      // The disk may fail for a while. The next check tries again.
    }
}

/** Null if the guest has powered off. */
function findCrash(own: string): string | null {
  const events = readTail(join(own, `${EVENTS_FILES}.out`));
  const cause = /"reason": "guest-(reset|panic)"/.exec(events)?.[1];
  if (cause === undefined) return null;
  const output = readTail(join(own, LOG_FILE), Number(readTail(join(own, LOG_START_FILE))));
  const message = /Kernel panic - not syncing: ([ -~]{1,120})/.exec(output)?.[1];
  if (message !== undefined) return `kernel panic: ${message}`;
  return cause === 'panic' ? 'kernel panic' : 'the guest crashed, rebooted or cannot boot';
}

/** The end of a file, but nothing before `start`. Empty if the file cannot be read. */
function readTail(path: string, start = 0): string {
  try {
    const file = openSync(path, 'r');
    try {
      const { size } = fstatSync(file);
      // A rotation has emptied a log that is now shorter than `start`.
      const position = Math.max(size - TAIL_BYTES, start <= size ? start : 0);
      const bytes = Buffer.alloc(size - position);
      return bytes.toString('latin1', 0, readSync(file, bytes, 0, bytes.length, position));
    } finally {
      closeSync(file);
    }
  } catch {
    return '';
  }
}
