/**
 * Sends one JSON request over HTTPS. Joining, renewing and the CLI use it. All failures are
 * `CodedError`s.
 */

import type { IncomingMessage } from 'node:http';
import type { ConnectionOptions } from 'node:tls';
import * as z from 'zod/mini';
import {
  CERTIFICATE_OUT_OF_DATE,
  UNTRUSTED_CERTIFICATE,
} from '../../core/base/certificate-verdicts.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError, ERRORS, type ErrorCode } from '../../core/model/errors.ts';
import { BodyTooLarge, readBody, sendRequest } from '../../io/http-client.ts';
import { type ChildIdentity, dialOptions, type Trust } from './dial.ts';

export interface HttpsCall {
  /** `https://host:port`, without a path. */
  readonly url: string;
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Includes the query. */
  readonly path: string;
  /** null accepts any server. Only for reading its authority, before any secret is sent. */
  readonly trust: Trust | ChildIdentity | null;
  readonly token?: string | undefined;
  readonly body?: unknown;
  /** From the start of the connection to the end of the answer. Default: 10 s. */
  readonly timeoutMs?: number | undefined;
  /** Replaces `timeoutMs` once TCP has connected: the address is right, but the server is busy. */
  readonly connectedTimeoutMs?: number | undefined;
}

const CALL_TIMEOUT_MS = 10_000;

const errorBodySchema = z.object({
  error: z.object({
    code: z.string(),
    message: z.string(),
    details: z._default(
      z.array(
        z.object({
          field: z.string(),
          message: z.string(),
          file: z.optional(z.string()),
          line: z.optional(z.number()),
          column: z.optional(z.number()),
        }),
      ),
      [],
    ),
  }),
});

/**
 * Returns the parsed answer; undefined if it is empty. Throws the error of the API, or one of
 * these: `unreachable` (no connection, no answer in time, or an invalid answer), `wrong_ca`,
 * `clock_skew` (its certificate is not valid at this machine's time), `too_large`.
 */
export function call(request: HttpsCall): Promise<unknown> {
  return exchange(parseUrl(request.url), request);
}

async function exchange(url: URL, request: HttpsCall): Promise<unknown> {
  const { body, connectedTimeoutMs, method, path, token, trust } = request;
  const late = new AbortController();
  const giveUpAfter = (ms: number) =>
    setTimeout(() => {
      late.abort(
        new CodedError('unreachable', `${url.host} did not respond within ${ms / 1000} s`),
      );
    }, ms);
  let timer = giveUpAfter(request.timeoutMs ?? CALL_TIMEOUT_MS);
  const onConnect = (): void => {
    if (connectedTimeoutMs === undefined) return;
    clearTimeout(timer);
    timer = giveUpAfter(connectedTimeoutMs);
  };
  try {
    const response = await sendRequest({
      to: url,
      method,
      path,
      headers: {
        accept: 'application/json',
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
      },
      body: body === undefined ? undefined : JSON.stringify(body),
      tls: tlsOf(trust),
      signal: late.signal,
      onSocket: (socket) => socket.once('connect', onConnect),
    });
    return await readAnswer(response, url.host);
  } catch (error) {
    throw asCoded(late.signal.aborted ? late.signal.reason : error, url.host);
  } finally {
    clearTimeout(timer);
  }
}

export function tlsOf(trust: HttpsCall['trust']): ConnectionOptions {
  return trust === null ? { rejectUnauthorized: false, minVersion: 'TLSv1.3' } : dialOptions(trust);
}

/** Throws `invalid_request` unless `text` is an HTTPS URL. Returns its origin. */
export function parseUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol === 'https:') return new URL(url.origin);
  throw new CodedError('invalid_request', `"${text}" is not an address such as https://host:7443`);
}

/** The parsed answer. Throws the error that it contains. */
export async function readAnswer(response: IncomingMessage, host: string): Promise<unknown> {
  const body = await readBody(response, limits.responseBodyBytes).catch((error: unknown) => {
    throw error instanceof BodyTooLarge
      ? new CodedError('too_large', `the response from ${host}`)
      : error;
  });
  const status = response.statusCode ?? 0;
  const succeeded = status >= 200 && status < 300;
  if (succeeded && body.length === 0) return undefined;
  const answer = parseJson(body.toString());
  if (succeeded && answer !== undefined) return answer;
  const failure = errorBodySchema.safeParse(answer);
  if (succeeded || !failure.success)
    throw new CodedError(
      'unreachable',
      `the server at ${host} is not a tendril orchestrator (HTTP ${status})`,
    );
  throw fromApi(failure.data.error);
}

/**
 * Restores an error of the API. If a newer orchestrator sends an unknown code, its text is kept.
 */
function fromApi(error: z.output<typeof errorBodySchema>['error']): CodedError {
  if (!Object.hasOwn(ERRORS, error.code))
    return new CodedError('internal', `${error.code}: ${error.message}`, error.details);
  const code = error.code as ErrorCode;
  const { message } = ERRORS[code];
  const what = error.message === message ? '' : error.message.replace(`${message}: `, '');
  return new CodedError(code, what, error.details);
}

/** Converts Node's connection errors to coded errors. */
export function asCoded(error: unknown, host: string): CodedError {
  if (error instanceof CodedError) return error;
  const { code = 'unknown', message = '' } =
    error instanceof Error ? (error as NodeJS.ErrnoException) : {};
  if (UNTRUSTED_CERTIFICATE.has(code) || code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return new CodedError('wrong_ca', `${host} (${code})`, [], error);
  if (CERTIFICATE_OUT_OF_DATE.has(code))
    return new CodedError(
      'clock_skew',
      `by this machine's clock the certificate of ${host} is not valid (${code})`,
      [],
      error,
    );
  return new CodedError(
    'unreachable',
    `${host} (${code === 'unknown' ? message : code})`,
    [],
    error,
  );
}
