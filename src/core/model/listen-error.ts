/** The error of a server that cannot open its port. */
import { CodedError, type ErrorCode } from './errors.ts';

/**
 * Builds the error for a port that could not be opened. `what` describes the failure and includes
 * the address, such as `cannot listen on 10.0.0.1:7443`.
 */
export function listenError(what: string, cause: Error & { readonly code?: string }): CodedError {
  const code: ErrorCode = cause.code === 'EADDRINUSE' ? 'port_in_use' : 'cannot_listen';
  return new CodedError(code, `${what} (${cause.code ?? cause.message})`, [], cause);
}
