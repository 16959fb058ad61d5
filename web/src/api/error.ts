/** A failed request, as the API describes it. */
import type { ErrorBody } from '../../../src/api/schemas.ts';

type Fields = ErrorBody['error'];

export class RequestError extends Error {
  readonly code: Fields['code'];
  readonly hint: string;
  readonly details: Fields['details'];

  constructor({ code, message, hint, details }: Fields) {
    super(message);
    this.code = code;
    this.hint = hint;
    this.details = details;
  }
}

/**
 * Converts any error to a `RequestError`. Errors that did not come from the API are treated as
 * connection failures.
 */
export function toRequestError(cause: unknown): RequestError {
  if (cause instanceof RequestError) return cause;
  return new RequestError({
    code: 'unreachable',
    message: 'The orchestrator is not responding',
    hint: 'Check that it is running and reachable from this machine.',
    details: [],
  });
}

export async function readError(response: Response): Promise<RequestError> {
  const body: Partial<ErrorBody> | null = await response.json().catch(() => null);
  return body?.error?.message === undefined ? toRequestError(null) : new RequestError(body.error);
}
