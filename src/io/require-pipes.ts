/** Makes it safe to use the pipes of a child process right after `spawn`. */
import type { ChildProcess } from 'node:child_process';
import { CodedError } from '../core/model/errors.ts';

/**
 * Throws `unavailable` if the process has run out of file descriptors. Node then returns a child
 * without pipes, contrary to its type, and emits an error that would terminate tendril.
 */
export function requirePipes(child: ChildProcess): void {
  if (child.stdio !== undefined) return;
  child.on('error', () => undefined);
  throw new CodedError('unavailable', `too many files are open to run ${child.spawnfile}`);
}
