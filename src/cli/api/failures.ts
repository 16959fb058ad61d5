/**
 * Converts a failed request to a replica into a CodedError, from Node's error or from the response.
 */

import type { IncomingMessage } from 'node:http';
import {
  CERTIFICATE_OUT_OF_DATE,
  UNTRUSTED_CERTIFICATE,
} from '../../core/base/certificate-verdicts.ts';
import {
  CodedError,
  ERRORS,
  type ErrorCode,
  type ErrorDetail,
  withoutTitle,
} from '../../core/model/errors.ts';
import { LEADER_HEADER } from '../../core/model/messages/leadership.ts';
import { ProxyError } from '../../io/proxy-settings.ts';

/** A request that did not get a 2xx response. */
export class Failure extends Error {
  /**
   * `unsent`: the right server did not receive the request. `lost`: the server may have received
   * it, but no response arrived. `refused`: the server responded with an error.
   */
  readonly kind: 'unsent' | 'lost' | 'refused';
  readonly error: CodedError;
  /** The leader's address, from a replica that refused the request because it does not lead. */
  readonly leader: string | null;

  constructor(kind: Failure['kind'], error: CodedError, leader: string | null = null) {
    super(error.message, { cause: error });
    this.kind = kind;
    this.error = error;
    this.leader = leader;
  }
}

/** The connection of an open stream broke. The stream can be opened again. */
export class StreamBroken extends CodedError {
  /** `server` is the server's name as it appears in messages. */
  constructor(server: string, cause: unknown) {
    super('unreachable', `${server}: the connection was lost`, [], cause);
  }
}

/** A 429 response. */
export class RateLimited extends CodedError {
  readonly waitMs: number;

  constructor(what: string, { headers }: IncomingMessage) {
    super('rate_limited', what);
    this.waitMs = 1_000 * Math.max(1, Number(headers['retry-after']) || 0);
  }
}

/** What is known about a request that failed before its response arrived. */
export interface RequestProgress {
  /** Whether TLS was established, so that the server may have received the request. */
  readonly connected: boolean;
  /** A description of the timeout that aborted the request; empty if none did. */
  readonly timeout: string;
}

export function connectionFailure(
  server: string,
  error: NodeJS.ErrnoException,
  { connected, timeout }: RequestProgress,
): Failure {
  const code = error.code ?? error.message;
  const certificateProblem = badCertificate(server, code, error);
  if (certificateProblem) return new Failure('unsent', certificateProblem);
  if (connected)
    return new Failure(
      'lost',
      timeout === '' ? new StreamBroken(server, error) : unreachable(server, timeout, error),
    );
  const known = error instanceof ProxyError ? error.message : REASONS[code];
  const reason = timeout || (known ?? `the connection failed (${code})`);
  return new Failure('unsent', unreachable(server, reason, error));
}

function badCertificate(server: string, code: string, cause: Error): CodedError | null {
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return new CodedError(
      'certificate_refused',
      `the certificate of ${server} does not belong to an orchestrator`,
      [],
      cause,
    );
  if (CERTIFICATE_OUT_OF_DATE.has(code)) {
    const problem = code === 'CERT_HAS_EXPIRED' ? 'has expired' : 'is not valid yet';
    return new CodedError(
      'certificate_refused',
      `the certificate of ${server} ${problem}, according to this machine's clock`,
      [],
      cause,
    );
  }
  return UNTRUSTED_CERTIFICATE.has(code) ? new CodedError('wrong_ca', server, [], cause) : null;
}

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused: no program listens on that port',
  ENOTFOUND: 'host not found',
  EAI_AGAIN: 'the DNS server is not responding',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to the network',
  ETIMEDOUT: 'the host is not responding',
  EPROTO: 'the program on that port does not speak TLS 1.3',
  ECONNRESET: 'the server closed the connection during the TLS handshake',
};

/** Parses the error in an API response: `{error: {code, message, hint, details}}`. */
export function refusal(server: string, response: IncomingMessage, text: string): Failure {
  try {
    const answer: unknown = JSON.parse(text);
    const error = isRecord(answer) && isRecord(answer.error) ? answer.error : null;
    if (error && typeof error.code === 'string' && typeof error.message === 'string') {
      const code = isErrorCode(error.code) ? error.code : codeOfStatus(response.statusCode ?? 500);
      const details = Array.isArray(error.details) ? error.details.filter(isDetail) : [];
      const leader = response.headers[LEADER_HEADER];
      const what = withoutTitle(code, error.message);
      return new Failure(
        'refused',
        code === 'rate_limited'
          ? new RateLimited(what, response)
          : new CodedError(code, what, details),
        typeof leader === 'string' ? leader : null,
      );
    }
  } catch {
    // The body is not JSON, for example a proxy's error page, so the status is more informative.
  }
  return notTendril(server, `HTTP ${response.statusCode}`);
}

export function notTendril(server: string, detail: string, cause?: unknown): Failure {
  return new Failure(
    'refused',
    unreachable(server, `the server is not a Tendril API (${detail})`, cause),
  );
}

function unreachable(server: string, reason: string, cause?: unknown): CodedError {
  return new CodedError('unreachable', `${server}: ${reason}`, [], cause);
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERRORS, text);
}

function isDetail(value: unknown): value is ErrorDetail {
  return isRecord(value) && typeof value.field === 'string' && typeof value.message === 'string';
}

/**
 * Derives an error code from the HTTP status, for when a newer orchestrator sends a code that this
 * version does not know.
 */
function codeOfStatus(status: number): ErrorCode {
  if (status === 404) return 'not_found';
  if (status === 403) return 'forbidden';
  if (status === 409) return 'conflict';
  if (status >= 500) return 'unavailable';
  return 'invalid_request';
}

/**
 * The most useful error across all replicas. An error response ranks first, then a lost connection,
 * then a failed connection.
 */
export function reasonOf(failures: ReadonlyMap<string, Failure>): CodedError | null {
  const all = [...failures.values()];
  const mostUseful =
    all.find(({ kind }) => kind === 'refused') ??
    all.find(({ kind }) => kind === 'lost') ??
    all.find(({ error }) => error.code !== 'unreachable');
  if (mostUseful || all.length < 2) return (mostUseful ?? all[0])?.error ?? null;
  const prefix = `${ERRORS.unreachable.message}: `;
  return new CodedError(
    'unreachable',
    all.map(({ error }) => error.message.replace(prefix, '')).join('; '),
  );
}
