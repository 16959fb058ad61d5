/** Reads a large answer over HTTPS while it arrives. All failures are `CodedError`s. */
import type { IncomingMessage } from 'node:http';
import { Agent, request as httpsRequest } from 'node:https';
import { PassThrough, pipeline } from 'node:stream';
import { limits } from '../../core/base/limits/limits.ts';
import { asCoded, type HttpsCall, optionsOf, readAnswer } from './call.ts';

/** Connections are used again, because a folder can have thousands of small files. */
const agent = new Agent({ keepAlive: true });

export type Download = Pick<HttpsCall, 'url' | 'path' | 'trust'>;

/** Resolves when the answer begins. Throws the error of the API, or `unreachable`. */
export async function download(wanted: Download): Promise<AsyncIterable<Uint8Array>> {
  const host = new URL(wanted.url).host;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const outgoing = httpsRequest(
      { ...optionsOf({ ...wanted, method: 'GET' }), agent, timeout: limits.blobIdleMs },
      resolve,
    );
    outgoing.once('timeout', () => outgoing.destroy(new Error('nothing arrives')));
    outgoing.on('error', (error) => reject(asCoded(error, host)));
    outgoing.end();
  });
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
