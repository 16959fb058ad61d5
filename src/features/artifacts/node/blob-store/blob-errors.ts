import { CodedError } from '../../../../core/model/errors.ts';

const FULL = ['ENOSPC', 'EDQUOT', 'EFBIG'];

export function codedBlobError(error: unknown): CodedError {
  if (error instanceof CodedError) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new CodedError(
    FULL.includes(codeOf(error)) ? 'disk_full' : 'internal',
    message,
    [],
    error,
  );
}

export function isMissing(error: unknown): boolean {
  return codeOf(error) === 'ENOENT';
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}
