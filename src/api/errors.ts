/** The format of all errors: `{error: {code, message, hint, details}}`. */
import { CodedError, ERRORS, type ErrorCode, type ErrorDetail } from '../core/model/errors.ts';
import type { RequestRefusal } from '../core/model/requests.ts';
import { systemCode } from '../io/system-code.ts';
import type { ErrorBody } from './schemas.ts';

export function errorBody(error: CodedError): ErrorBody {
  const details = error.details.map(({ field, message, file, line, column }) => ({
    field,
    message,
    ...(file === undefined ? {} : { file }),
    ...(line === undefined ? {} : { line }),
    ...(column === undefined ? {} : { column }),
  }));
  return { error: { code: error.code, message: error.message, hint: error.hint, details } };
}

export function refusalError(refusal: RequestRefusal): CodedError {
  return new CodedError(refusal.code, refusal.what, refusal.details);
}

export function invalid(field: string, message: string): CodedError {
  return new CodedError('invalid_request', '', [{ field, message }]);
}

/** Maps Fastify's error codes to API errors. */
const FASTIFY: Readonly<
  Record<string, { readonly code: ErrorCode; readonly details: readonly ErrorDetail[] }>
> = {
  FST_ERR_CTP_BODY_TOO_LARGE: { code: 'too_large', details: [] },
  FST_ERR_CTP_INVALID_MEDIA_TYPE: {
    code: 'invalid_request',
    details: [{ field: 'Content-Type', message: 'expected application/json' }],
  },
  FST_ERR_ROUTE_MISSING_CONTENT_TYPE: {
    code: 'invalid_request',
    details: [{ field: 'Content-Type', message: 'is missing; expected application/json' }],
  },
  FST_ERR_CTP_INVALID_CONTENT_LENGTH: {
    code: 'invalid_request',
    details: [{ field: 'Content-Length', message: 'does not match the length of the body' }],
  },
  FST_ERR_MAX_PARAM_LENGTH: {
    code: 'invalid_request',
    details: [{ field: 'URL', message: 'a path segment is too long' }],
  },
  FST_ERR_BAD_URL: {
    code: 'invalid_request',
    details: [{ field: 'URL', message: 'the path is not a valid URL path' }],
  },
};

/**
 * Converts a thrown value to a CodedError. Returns null for an unexpected error, which is not the
 * client's fault.
 */
export function knownError(error: unknown): CodedError | null {
  if (error instanceof CodedError) return error;
  const code = systemCode(error);
  const known = FASTIFY[code];
  if (known) return new CodedError(known.code, '', known.details);
  const isRefusal =
    code.startsWith('FST_ERR_') &&
    error instanceof Error &&
    'statusCode' in error &&
    Number(error.statusCode) < 500;
  return isRefusal ? new CodedError('invalid_request', error.message) : null;
}

export function statusOf(error: CodedError): number {
  return ERRORS[error.code].status;
}
