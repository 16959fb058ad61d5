import { CodedError } from '../../../../core/model/errors.ts';
import { systemCode } from '../../../../io/system-code.ts';

const FULL = ['ENOSPC', 'EDQUOT', 'EFBIG'];

export function codedBlobError(error: unknown): CodedError {
  if (error instanceof CodedError) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new CodedError(
    FULL.includes(systemCode(error)) ? 'disk_full' : 'internal',
    message,
    [],
    error,
  );
}

export function isMissing(error: unknown): boolean {
  return systemCode(error) === 'ENOENT';
}
