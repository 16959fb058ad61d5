import { getSystemErrorMap } from 'node:util';
import { HintedError } from '../../../cli/hinted-error.ts';
import { CodedError } from '../../../core/model/errors.ts';

/** Explains an error of the local file system. Returns all other errors as they are. */
export function copyFailure(error: unknown, path: string): unknown {
  if (!(error instanceof Error) || !('errno' in error)) return error;
  const [code, text] = getSystemErrorMap().get(Number(error.errno)) ?? ['', error.message];
  if (code === 'ENOSPC')
    return new HintedError(
      'disk_full',
      `${path} was not copied`,
      [],
      'Free space on this machine.',
    );
  return new CodedError('copy_failed', `${path} on this machine: ${text}`, [], error);
}
