/**
 * Refuses bodies that are too large or too slow, in a way that lets the client receive the error.
 * If a server closes a connection with unread data, TCP resets it and the response is lost, and
 * many clients read the response only after they have sent everything. The rest of the body is
 * therefore read and discarded, for at most `lingerMs`.
 */
import { type Readable, Transform, type TransformCallback } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { findJsonFault } from '../core/base/json-place.ts';
import { CodedError } from '../core/model/errors.ts';
import { ByteCollector } from '../formats/byte-collector.ts';
import type { Clock } from '../ports/clock.ts';
import { errorBody, statusOf } from './errors.ts';

const CHUNK_BYTES = 4_096;

export interface BodyLimits {
  readonly requestBodyBytes: number;
  readonly requestTimeoutMs: number;
  readonly lingerMs: number;
}

/**
 * Returns the body as a stream that fails with `too_large` or `too_slow` at the limits, or with
 * the error of `refuseSender`, because a thief can hold a body back until after a revocation.
 */
export function limitBody(
  request: FastifyRequest,
  payload: Readable,
  limits: BodyLimits,
  clock: Clock,
  refuseSender: () => CodedError | null,
): Readable {
  const tooLarge = () =>
    new CodedError(
      'too_large',
      `the maximum for a request body is ${limits.requestBodyBytes} bytes`,
    );
  const incomplete = () => new CodedError('invalid_request', 'the body is incomplete');
  if (Number(request.headers['content-length']) > limits.requestBodyBytes) throw tooLarge();
  // The client has already disconnected, so there will be no `close` event.
  if (payload.destroyed) throw incomplete();
  let bytes = 0;
  // Fastify keeps each chunk that it gets, so it must not get a million tiny ones.
  const collector = new ByteCollector();
  const limited = new Transform({
    transform(chunk: Buffer, _encoding, done: TransformCallback) {
      bytes += chunk.length;
      collector.add(chunk);
      if (bytes > limits.requestBodyBytes) done(tooLarge());
      else if (collector.length < CHUNK_BYTES) done();
      else done(refuseSender(), collector.take());
    },
    flush: (done) => done(refuseSender(), collector.take()),
  });
  const cancelTimer = clock.startTimer(limits.requestTimeoutMs, () => {
    limited.destroy(
      new CodedError('too_slow', `the body did not arrive within ${limits.requestTimeoutMs} ms`),
    );
  });
  const stop = () => {
    cancelTimer();
    payload.unpipe(limited);
    payload.pause();
  };
  limited.once('error', stop);
  limited.once('end', cancelTimer);
  // The client has disconnected in the middle of the body.
  payload.once('close', () => {
    cancelTimer();
    if (!limited.writableEnded) limited.destroy(incomplete());
  });
  return payload.pipe(limited);
}

/** Throws `invalid_request` with the position of the error. An empty string parses as undefined. */
export function parseJson(text: string): unknown {
  if (text === '') return undefined;
  try {
    return JSON.parse(text);
  } catch {
    const fault = findJsonFault(text);
    if (fault === null) throw new CodedError('invalid_request', 'the body is not JSON');
    const { line, column, offset } = fault;
    const found =
      text[offset] === undefined
        ? 'unexpected end of input'
        : `unexpected ${JSON.stringify(text[offset])}`;
    throw new CodedError('invalid_request', 'the body is not JSON', [
      { field: '', message: `${found} at line ${line}, column ${column}`, line, column },
    ]);
  }
}

/**
 * Whether the rest of the body is too large to be worth reading just to keep the connection open.
 */
export function hasUnreadBody(request: FastifyRequest, limits: BodyLimits): boolean {
  const { 'content-length': length, 'transfer-encoding': encoding } = request.headers;
  return (
    !request.raw.complete && (encoding !== undefined || Number(length) > limits.requestBodyBytes)
  );
}

/**
 * Responds while the client is still sending. Closes the connection when the body has ended, or
 * after `lingerMs`.
 */
export function refuseUnread(
  request: FastifyRequest,
  reply: FastifyReply,
  error: CodedError,
  lingerMs: number,
  clock: Clock,
): void {
  reply.hijack();
  const text = JSON.stringify(errorBody(error));
  const { socket } = request.raw;
  reply.raw.writeHead(statusOf(error), {
    'content-type': 'application/json; charset=utf-8',
    'content-length': Buffer.byteLength(text),
    connection: 'close',
  });
  // The content length tells the client that the response is complete. `end` would close the
  // connection too early.
  reply.raw.write(text);
  request.raw.once('end', () => reply.raw.end());
  request.raw.resume();
  const cancelTimer = clock.startTimer(lingerMs, () => socket.destroy());
  socket.once('close', cancelTimer);
}

/** Reads a small body that no parser has read, because it is being forwarded to a cluster. */
export async function readBodyText(
  { body }: { readonly body: unknown },
  { limits }: { readonly limits: { readonly unauthenticatedBodyBytes: number } },
  what: string,
): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of (body ?? []) as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > limits.unauthenticatedBodyBytes)
      throw new CodedError('too_large', `${what} exceeds the size limit`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
