/** The responses of a node's small HTTP servers, in the format of the API. */
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { CodedError, ERRORS, type ErrorCode } from '../core/model/errors.ts';

export async function sendBytes(
  response: ServerResponse,
  type: string,
  bytes: AsyncIterable<Uint8Array>,
): Promise<void> {
  response.writeHead(200, { 'content-type': type });
  response.flushHeaders();
  await pipeline(Readable.from(bytes), response);
}

export function sendError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const coded = error instanceof CodedError ? error : new CodedError('internal');
  const code: ErrorCode = coded.code;
  const { status, hint } = ERRORS[code];
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(
    JSON.stringify({ error: { code, message: coded.message, hint, details: coded.details } }),
  );
}
