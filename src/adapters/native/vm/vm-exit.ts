/**
 * Translates QEMU's exit code into the guest's.
 *
 *   0       the guest has powered off, rebooted or crashed. The last event says which.
 *   2n + 1  the guest has written n to `isa-debug-exit`
 *   1       also means that QEMU has failed, but only if it has written an error
 */
import { closeSync, fstatSync, openSync, readSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { limits } from '../../../core/base/limits/limits.ts';
import type { RuntimeExit } from '../../../ports/runtime.ts';
import type { InstanceFolders } from '../../shared/supervisor/instance.ts';

/** The standard error of QEMU. */
export const ERRORS_FILE = 'qemu-errors';
/**
 * A QEMU monitor reads commands from this name plus `.in`, and writes events to this name plus
 * `.out`, so events are recorded even while tendril is not running.
 */
export const EVENTS_FILES = 'qemu-events';
/** Contains the size of the log at the start of the current run. */
export const LOG_START_FILE = 'log-start';
export const LOG_FILE = 'output.log';

/** How much of the end of a file is read: enough for a kernel panic with its stack trace. */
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
    // Strip unprintable characters and shorten the message. QEMU repeats the offending option
    // before the error, and the disk option is long.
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
 * Truncates QEMU's event and error files when they get too large, because a guest can make them
 * grow without limit. QEMU keeps writing at its old offset, so the check uses allocated blocks
 * rather than file size.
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

/**
 * Describes the guest's crash or reboot from QEMU's events and the log. Returns null if the guest
 * powered off.
 */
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
      // If the log is now shorter than `start`, a rotation has emptied it.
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
