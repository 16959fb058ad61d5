/** Reads the responses of orchestrators and nodes. All failures are `CodedError`s. */
import type { IncomingMessage } from 'node:http';
import { PassThrough, pipeline } from 'node:stream';
import * as z from 'zod/mini';
import {
  CERTIFICATE_OUT_OF_DATE,
  UNTRUSTED_CERTIFICATE,
} from '../core/base/certificate-verdicts.ts';
import { limits } from '../core/base/limits/limits.ts';
import { parseJson } from '../core/base/parse-json.ts';
import { CodedError, ERRORS, type ErrorCode, withoutTitle } from '../core/model/errors.ts';
import { parseBounded } from '../core/model/validation.ts';
import { isTooDense } from '../formats/json-density.ts';
import { BodyTooLarge, readBody } from './http-client.ts';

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
 * Resolves to the parsed JSON body, or undefined if the body is empty. Throws if the response is an
 * API error.
 */
export async function readResponse(
  response: IncomingMessage,
  host: string,
  maxBytes: number = limits.responseBodyBytes,
): Promise<unknown> {
  return parseResponse(
    response.statusCode ?? 0,
    await readJsonText(response, host, maxBytes),
    host,
  );
}

/** Resolves to a body that is safe to parse as JSON. Throws `too_large` otherwise. */
export async function readJsonText(
  response: IncomingMessage,
  host: string,
  maxBytes: number,
): Promise<string> {
  const tooLarge = () =>
    new CodedError('too_large', `the response from ${host} exceeds the size limit`);
  const body = await readBody(response, maxBytes).catch((error: unknown) => {
    throw error instanceof BodyTooLarge ? tooLarge() : error;
  });
  if (isTooDense(body, limits.responseValues)) throw tooLarge();
  return body.toString();
}

/** Like `readResponse`, for a body that has been read. */
export function parseResponse(status: number, body: string, host: string): unknown {
  const succeeded = status >= 200 && status < 300;
  if (succeeded && body.length === 0) return undefined;
  const answer = parseJson(body);
  if (succeeded && answer !== undefined) return answer;
  throw (
    parseApiError(answer) ??
    new CodedError(
      'unreachable',
      `the server at ${host} is not a tendril orchestrator (HTTP ${status})`,
    )
  );
}

/**
 * Reconstructs the error in a response body, or returns null if the body is not an API error. If a
 * newer orchestrator sends an unknown code, the message is kept.
 */
export function parseApiError(body: unknown): CodedError | null {
  const error = parseBounded(errorBodySchema, body).data?.error;
  if (!error) return null;
  if (!Object.hasOwn(ERRORS, error.code))
    return new CodedError('internal', `${error.code}: ${error.message}`, error.details);
  const code = error.code as ErrorCode;
  return new CodedError(code, withoutTitle(code, error.message), error.details);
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

/**
 * Yields the body of a response. Data that arrives while the consumer is busy is merged into one
 * chunk, so that it can write to disk in fewer, larger writes.
 */
export async function* chunksOf(
  response: IncomingMessage,
  host: string,
): AsyncGenerator<Uint8Array> {
  const buffer = new PassThrough({ highWaterMark: limits.blobPieceBytes });
  pipeline(response, buffer, () => undefined); // its error is that of the buffer
  try {
    for await (const chunk of buffer) yield chunk as Buffer;
  } catch (error) {
    throw asCoded(error, host);
  } finally {
    response.destroy();
  }
}
