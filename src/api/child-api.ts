/**
 * Calls the API of a cluster over a connection that the cluster has opened. Each request uses its
 * own connection.
 */
import { request as httpRequest, type IncomingMessage } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';

/** Resolves to a connection with the child. Rejects with a CodedError. */
export type DialChild = (child: string) => Promise<Duplex>;

export interface ChildCall {
  readonly child: string;
  readonly method: string;
  /** `/v1/nodes?recursive=true` */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** A stream is forwarded as it arrives. */
  readonly body?: Readable | string | undefined;
  /** Ends the call, also while the body of the answer is arriving. */
  readonly signal: AbortSignal;
}

/** Resolves when the headers of the answer arrive. Rejects with a CodedError. */
export async function callChild(dial: DialChild, call: ChildCall): Promise<IncomingMessage> {
  const connection = await dial(call.child);
  if (call.signal.aborted) {
    connection.destroy();
    throw silent(call);
  }
  return new Promise((resolve, reject) => {
    const end = () => connection.destroy();
    call.signal.addEventListener('abort', end, { once: true });
    connection.once('close', () => call.signal.removeEventListener('abort', end));
    const outgoing = httpRequest({
      method: call.method,
      path: call.path,
      headers: { host: call.child, ...call.headers, ...framingOf(call) },
      createConnection: () => connection,
    });
    outgoing.once('response', resolve);
    outgoing.once('upgrade', (answer, socket, head) => {
      if (head.length > 0) socket.unshift(head);
      resolve(answer);
    });
    outgoing.once('error', (error) => {
      connection.destroy();
      reject(
        call.signal.aborted
          ? silent(call)
          : new CodedError('unreachable', `cluster ${call.child} closed the connection`, [], error),
      );
    });
    if (typeof call.body === 'object') {
      call.body.once('error', (error) => outgoing.destroy(error));
      call.body.pipe(outgoing);
    } else outgoing.end(call.body);
  });
}

/**
 * Node sends the body of a GET or a DELETE without framing. The cluster would take it for a request
 * of the parent itself, which has all rights (RFC 9112, section 11.2).
 */
function framingOf({ body, headers }: ChildCall): Record<string, string> {
  const isUnframed = body !== undefined && headers?.['content-length'] === undefined;
  if (!isUnframed) return {};
  return typeof body === 'string'
    ? { 'content-length': String(Buffer.byteLength(body)) }
    : { 'transfer-encoding': 'chunked' };
}

function silent(call: ChildCall): CodedError {
  return new CodedError('unreachable', `cluster ${call.child} did not answer in time`);
}

/** Resolves to the parsed JSON. Rejects above `limits.responseBodyBytes`. */
export async function readAnswer(answer: IncomingMessage, child: string): Promise<unknown> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of answer as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > limits.responseBodyBytes) break;
      chunks.push(chunk);
    }
    if (bytes <= limits.responseBodyBytes)
      return JSON.parse(Buffer.concat(chunks).toString('utf8'));
  } catch (error) {
    throw new CodedError('unreachable', `the answer of cluster ${child} is incomplete`, [], error);
  }
  throw new CodedError('too_large', `the answer of cluster ${child}`);
}
