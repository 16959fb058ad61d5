/**
 * Sends one JSON request over HTTPS. Joining, renewing and the CLI use it. All failures are
 * `CodedError`s.
 */

import type { IncomingMessage } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import * as z from 'zod/mini';
import {
  CERTIFICATE_OUT_OF_DATE,
  UNTRUSTED_CERTIFICATE,
} from '../../core/base/certificate-verdicts.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError, ERRORS, type ErrorCode } from '../../core/model/errors.ts';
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
  const url = parseUrl(request.url);
  const body = request.body === undefined ? undefined : Buffer.from(JSON.stringify(request.body));
  const options: RequestOptions = {
    ...optionsOf(request),
    agent: false,
    headers: {
      accept: 'application/json',
      ...(body ? { 'content-type': 'application/json', 'content-length': body.length } : {}),
      ...(request.token === undefined ? {} : { authorization: `Bearer ${request.token}` }),
    },
  };
  return new Promise((resolve, reject) => {
    const outgoing = httpsRequest(options, (response) => {
      readAnswer(response, url.host).then(resolve, (error: unknown) => {
        outgoing.destroy();
        reject(asCoded(error, url.host));
      });
    });
    const giveUpAfter = (ms: number) =>
      setTimeout(() => {
        outgoing.destroy(
          new CodedError('unreachable', `${url.host} did not answer within ${ms / 1000} s`),
        );
      }, ms);
    let timer = giveUpAfter(request.timeoutMs ?? CALL_TIMEOUT_MS);
    const { connectedTimeoutMs } = request;
    if (connectedTimeoutMs !== undefined)
      outgoing.once('socket', (socket) =>
        socket.once('connect', () => {
          clearTimeout(timer);
          timer = giveUpAfter(connectedTimeoutMs);
        }),
      );
    outgoing.once('close', () => clearTimeout(timer));
    outgoing.on('error', (error) => reject(asCoded(error, url.host)));
    outgoing.end(body);
  });
}

export function optionsOf({ method, path, trust, url: text }: HttpsCall): RequestOptions {
  const url = parseUrl(text);
  return {
    ...(trust === null ? { rejectUnauthorized: false, minVersion: 'TLSv1.3' } : dialOptions(trust)),
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: url.port || 443,
    method,
    path,
  };
}

function parseUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol === 'https:') return url;
  throw new CodedError('invalid_request', `"${text}" is not an address such as https://host:7443`);
}

/** The parsed answer. Throws the error that it contains. */
export async function readAnswer(response: IncomingMessage, host: string): Promise<unknown> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Uint8Array>) {
    bytes += chunk.length;
    if (bytes > limits.responseBodyBytes)
      throw new CodedError('too_large', `the answer of ${host}`);
    chunks.push(chunk);
  }
  const status = response.statusCode ?? 0;
  const succeeded = status >= 200 && status < 300;
  if (succeeded && bytes === 0) return undefined;
  const answer = parseJson(Buffer.concat(chunks).toString());
  if (succeeded && answer !== undefined) return answer;
  const failure = errorBodySchema.safeParse(answer);
  if (succeeded || !failure.success)
    throw new CodedError(
      'unreachable',
      `what answers at ${host} is not a tendril orchestrator (HTTP ${status})`,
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
