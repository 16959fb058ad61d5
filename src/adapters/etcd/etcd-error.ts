/**
 * Classifies failed etcd requests by what they mean for the caller. Failures are recognised by
 * etcd's error messages (its package `rpctypes`), because its gateway sends little else.
 */
import {
  CERTIFICATE_OUT_OF_DATE,
  UNTRUSTED_CERTIFICATE,
} from '../../core/base/certificate-verdicts.ts';
import { CodedError } from '../../core/model/errors.ts';

export type EtcdErrorKind =
  /**
   * etcd is unreachable, does not respond, or has no leader. A retry may succeed. The request may
   * have been executed.
   */
  | 'away'
  /** The revision is no longer in etcd's history. */
  | 'compacted'
  /** The lease has expired or was revoked. */
  | 'leaseGone'
  /** The quota of etcd is used up. The keys were not written. */
  | 'full'
  /** The token has expired, or etcd was restarted. A new token is needed. */
  | 'tokenGone';

export class EtcdError extends Error {
  override readonly name = 'EtcdError';
  readonly kind: EtcdErrorKind;

  constructor(kind: EtcdErrorKind, message: string, cause?: unknown) {
    super(message, { cause });
    this.kind = kind;
  }
}

export function isEtcdError(error: unknown, kind: EtcdErrorKind): error is EtcdError {
  return error instanceof EtcdError && error.kind === kind;
}

/**
 * Whether the failure is expected in a distributed system. Any other error is a broken invariant.
 */
export function isExpected(error: unknown): error is EtcdError | CodedError {
  return error instanceof EtcdError || error instanceof CodedError;
}

/** Whether etcd responded and did not execute the request. */
export function isRefusal(error: unknown): boolean {
  return (
    isEtcdError(error, 'full') ||
    isEtcdError(error, 'tokenGone') ||
    (error instanceof CodedError && error.code === 'etcd_refused')
  );
}

/** Whether etcd no longer has this replica's log. A retry cannot help. */
export function isFatal(error: unknown): error is CodedError {
  return (
    error instanceof CodedError && (error.code === 'etcd_damaged' || error.code === 'etcd_foreign')
  );
}

const ERROR_KINDS: readonly (readonly [RegExp, EtcdErrorKind])[] = [
  [/required revision has been compacted/, 'compacted'],
  [/requested lease not found/, 'leaseGone'],
  [/database space exceeded/, 'full'],
  [/invalid auth token|auth store is old|revision in header is old/, 'tokenGone'],
  // Messages from a member that has just lost its cluster or is starting. Most of these also have
  // gRPC code 14 (UNAVAILABLE).
  [
    /no leader|leader changed|not leader|timed out|server stopped|too many requests|context (canceled|deadline)/,
    'away',
  ],
];

const REFUSALS = /user name|permission denied|authentication|password|auth user|common name/i;

/** Converts an error response. `code` is the gRPC status code. */
export function toResponseError(
  host: string,
  code: number | undefined,
  message: string,
): EtcdError | CodedError {
  const known = ERROR_KINDS.find(([pattern]) => pattern.test(message))?.[1];
  if (known !== undefined) return new EtcdError(known, `${host}: ${message}`);
  if (code === 7 || code === 16 || REFUSALS.test(message))
    return new CodedError('etcd_refused', `${host} says "${message.replace(/^etcdserver: /, '')}"`);
  if (code === 4 || code === 14) return new EtcdError('away', `${host}: ${message}`);
  return new CodedError('unreachable', `${host} says "${message}"`);
}

function isAboutTls(code: string): boolean {
  if (UNTRUSTED_CERTIFICATE.has(code) || CERTIFICATE_OUT_OF_DATE.has(code)) return true;
  // EPROTO means a TLS alert from the peer, or a response that is not TLS.
  return code === 'EPROTO' || code.startsWith('ERR_SSL_') || code.startsWith('ERR_TLS_');
}

/**
 * Converts a connection failure to an etcd error. `hint` suggests a cause if the peer closed the
 * connection.
 */
export function connectionError(host: string, error: unknown, hint = ''): EtcdError | CodedError {
  if (error instanceof EtcdError || error instanceof CodedError) return error;
  const { code = '', message = '' } =
    error instanceof Error ? (error as NodeJS.ErrnoException) : {};
  if (isAboutTls(code))
    return new CodedError(
      'etcd_untrusted',
      `${host} (${code === 'EPROTO' ? sslReason(message) : code})`,
      [],
      error,
    );
  const suffix = code === 'ECONNRESET' && hint !== '' ? `: ${hint}` : '';
  return new EtcdError('away', `${host} (${code === '' ? message : code})${suffix}`, error);
}

/**
 * Extracts the reason from an OpenSSL message such as `...:SSL routines:ssl3_get_record:wrong
 * version number:../deps/...`.
 */
function sslReason(message: string): string {
  return /SSL routines:[^:]*:([^:]+)/.exec(message)?.[1] ?? 'EPROTO';
}
