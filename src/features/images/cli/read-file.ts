import { createReadStream } from 'node:fs';
import { resolve } from 'node:path';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';

/** Streams a file, or standard input for `-`. Throws `invalid_request` if it cannot be read. */
export async function* readArgument(shell: Shell, path: string): AsyncGenerator<Buffer> {
  try {
    yield* path === '-' ? shell.stdin : createReadStream(resolve(shell.cwd, path));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const problem = code === 'ENOENT' ? 'does not exist' : `cannot be read (${code})`;
    throw new CodedError('invalid_request', `${path} ${problem}`, [], error);
  }
}
