/**
 * Calls the API of a cluster over a connection that the cluster has opened. Each request uses its
 * own connection.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';
import { BodyTooLarge, readBody, sendRequest } from '../io/http-client.ts';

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
  const end = () => connection.destroy();
  call.signal.addEventListener('abort', end, { once: true });
  connection.once('close', () => call.signal.removeEventListener('abort', end));
  const { body, child, method, path } = call;
  const headers = { host: child, ...call.headers };
  try {
    return await sendRequest({ to: { connection }, method, path, headers, body });
  } catch (error) {
    connection.destroy();
    if (call.signal.aborted) throw silent(call);
    throw new CodedError('unreachable', `cluster ${child} closed the connection`, [], error);
  }
}

function silent(call: ChildCall): CodedError {
  return new CodedError('unreachable', `cluster ${call.child} did not respond in time`);
}

/** Resolves to the parsed JSON. Rejects above `limits.responseBodyBytes`. */
export async function readAnswer(answer: IncomingMessage, child: string): Promise<unknown> {
  try {
    return JSON.parse((await readBody(answer, limits.responseBodyBytes)).toString());
  } catch (error) {
    if (error instanceof BodyTooLarge)
      throw new CodedError('too_large', `the response from cluster ${child}`);
    throw new CodedError(
      'unreachable',
      `the response from cluster ${child} is incomplete`,
      [],
      error,
    );
  }
}
