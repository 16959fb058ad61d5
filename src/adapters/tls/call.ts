/**
 * Sends one JSON request over HTTPS. Joining, renewing and the CLI use it. All failures are
 * `CodedError`s.
 */

import type { ConnectionOptions } from 'node:tls';
import { CodedError } from '../../core/model/errors.ts';
import { asCoded, readResponse } from '../../io/api-responses.ts';
import { sendRequest } from '../../io/http-client.ts';
import { type ChildIdentity, dialOptions, type Trust } from './dial.ts';

export interface HttpsCall {
  /** `https://host:port`, without a path. */
  readonly url: string;
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Includes the query. */
  readonly path: string;
  /** Null accepts any server. Use null only to fetch the server's CA, before any secret is sent. */
  readonly trust: Trust | ChildIdentity | null;
  readonly token?: string | undefined;
  readonly body?: unknown;
  /** From the start of the connection to the end of the response. Default: 10 s. */
  readonly timeoutMs?: number | undefined;
  /** Replaces `timeoutMs` once TCP has connected: the address is right, but the server is busy. */
  readonly connectedTimeoutMs?: number | undefined;
  /** Ends the call early, with `unreachable`. */
  readonly signal?: AbortSignal | undefined;
}

const CALL_TIMEOUT_MS = 10_000;

/**
 * Returns the parsed response, or undefined if it is empty. Throws the API's error, or one of
 * these: `unreachable` (no connection, a timeout, or an invalid response), `wrong_ca`, `clock_skew`
 * (the server's certificate is not valid at this machine's time), `too_large`.
 */
export function call(request: HttpsCall): Promise<unknown> {
  return exchange(parseUrl(request.url), request);
}

async function exchange(url: URL, request: HttpsCall): Promise<unknown> {
  const { body, connectedTimeoutMs, method, path, token, trust } = request;
  const late = new AbortController();
  let check: NodeJS.Immediate | undefined;
  // Timers run before I/O, so after a stall of this process, first handle what has already arrived.
  const giveUpAfter = (ms: number) =>
    setTimeout(() => {
      const problem = `${url.host} did not respond within ${ms / 1000} s`;
      check = setImmediate(() => late.abort(new CodedError('unreachable', problem)));
    }, ms);
  let timer = giveUpAfter(request.timeoutMs ?? CALL_TIMEOUT_MS);
  const onConnect = (): void => {
    if (connectedTimeoutMs === undefined) return;
    clearTimeout(timer);
    clearImmediate(check);
    timer = giveUpAfter(connectedTimeoutMs);
  };
  const cancel = () => late.abort(new CodedError('unreachable', 'the request was cancelled'));
  if (request.signal?.aborted) cancel();
  request.signal?.addEventListener('abort', cancel);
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
    return await readResponse(response, url.host);
  } catch (error) {
    throw asCoded(late.signal.aborted ? late.signal.reason : error, url.host);
  } finally {
    clearTimeout(timer);
    request.signal?.removeEventListener('abort', cancel);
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
