/** Reads a large answer over HTTPS while it arrives. All failures are `CodedError`s. */
import type { IncomingMessage } from 'node:http';
import { PassThrough, pipeline } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { createAgent, sendRequest } from '../../io/http-client.ts';
import { asCoded, type HttpsCall, parseUrl, readAnswer, tlsOf } from './call.ts';

/** Connections are used again, because a folder can have thousands of small files. */
const agent = createAgent('https:', { keepAlive: true });

export type Download = Pick<HttpsCall, 'url' | 'path' | 'trust'>;

/** Resolves when the answer begins. Throws the error of the API, or `unreachable`. */
export async function download(wanted: Download): Promise<AsyncIterable<Uint8Array>> {
  const to = parseUrl(wanted.url);
  const { host } = to;
  const response = await sendRequest({
    to,
    path: wanted.path,
    tls: tlsOf(wanted.trust),
    agent,
    idleTimeoutMs: limits.blobIdleMs,
  }).catch((error: unknown) => Promise.reject(asCoded(error, host)));
  if (response.statusCode !== 200) await readAnswer(response, host); // throws
  return chunksOf(response, host);
}

/**
 * The body of an answer. What arrives while the reader is busy is one chunk, so it writes few large
 * ones to its disk.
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
