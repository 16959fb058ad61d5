/**
 * Calls a node or a cluster over a connection that the child has dialled (ADR 0008). Each request
 * has its own connection. All failures are `CodedError`s.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import { tolerant } from '../core/model/compatibility.ts';
import { CodedError } from '../core/model/errors.ts';
import { type ByteStream, type NodeCall, targetOf } from '../core/model/messages/node-call.ts';
import { validate } from '../core/model/validation.ts';
import type { Clock } from '../ports/clock.ts';
import { asCoded, chunksOf, readResponse } from './api-responses.ts';
import { sendRequest } from './http-client.ts';

/** Resolves to a connection with the child. Rejects with a CodedError. */
export type DialChild = (child: string) => Promise<Duplex>;

export interface NodeDialer {
  readonly clock: Clock;
  readonly dial: DialChild;
}

export interface NodeCallOptions {
  /** Aborts the call, even while a streamed response is arriving. */
  readonly signal?: AbortSignal | undefined;
  /** Overrides the timeout in the call's declaration. */
  readonly timeoutMs?: number | undefined;
  /** Overrides the size limit of a JSON response. */
  readonly maxBytes?: number | undefined;
  /** Returns further headers, such as the one that continues a trace. */
  readonly headersFor?: ((child: string) => Record<string, string>) | undefined;
}

/** `callNode` with its `dial` argument already bound. */
export type CallNode = <Input extends object, Output>(
  child: string,
  call: NodeCall<Input, Output>,
  input: Input,
  options?: NodeCallOptions,
) => Promise<Output>;

export interface ChildCall {
  readonly child: string;
  readonly method: string;
  /** The request path including the query, such as `/v1/nodes?recursive=true`. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** A stream is forwarded as it arrives. */
  readonly body?: Readable | string | undefined;
  /** Aborts the call, even while the response body is arriving. */
  readonly signal: AbortSignal;
}

/** Sends any request, such as one for a cluster's API. Resolves when the headers arrive. */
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
  // The child trusts this connection, so it must not parse a second request on it.
  const headers = { host: child, connection: 'close', ...call.headers };
  try {
    return await sendRequest({ to: { connection }, method, path, headers, body });
  } catch (error) {
    connection.destroy();
    if (call.signal.aborted) throw silent(call);
    throw new CodedError('unreachable', `${child} closed the connection`, [], error);
  }
}

function silent(call: ChildCall): CodedError {
  return new CodedError('unreachable', `${call.child} did not respond in time`);
}

/**
 * Makes a declared call. Rejects with the child's error or that of `dial`, or with `unreachable` if
 * the response is late, broken or invalid. Iterating over a `file` fails in the same way.
 */
export async function callNode<Input extends object, Output>(
  { clock, dial }: NodeDialer,
  child: string,
  call: NodeCall<Input, Output>,
  input: Input,
  { headersFor, maxBytes, signal, timeoutMs = call.timeoutMs }: NodeCallOptions = {},
): Promise<Output> {
  const { method, output } = call;
  const deadline = new Deadline(clock, child, timeoutMs, signal);
  const request: ChildCall = {
    child,
    method,
    path: targetOf(call, input),
    headers: {
      ...headersFor?.(child),
      ...(method === 'POST' && { 'content-type': 'application/json' }),
    },
    body: method === 'POST' ? JSON.stringify(input) : undefined,
    signal: deadline.signal,
  };
  let isStreaming = false;
  try {
    const response = await deadline.race(callChild(dial, request));
    if (typeof output === 'string' && response.statusCode === 200) {
      isStreaming = true;
      response.once('close', () => deadline.release());
      if (output === 'file') return deadline.watch(chunksOf(response, child)) as Output;
      deadline.pause();
      return response as ByteStream as Output;
    }
    let body: unknown;
    try {
      body = await deadline.race(readResponse(response, child, maxBytes));
    } catch (error) {
      const isRefusal = error instanceof CodedError && !deadline.signal.aborted;
      if (isRefusal && call.onRefusal) return call.onRefusal(error, input);
      throw error;
    }
    const parsed = typeof output === 'string' ? null : validate(tolerant(output), body);
    if (parsed?.ok) return parsed.value;
    throw new CodedError(
      'unreachable',
      `this version does not understand the response from ${child}`,
    );
  } catch (error) {
    throw asCoded(error, child);
  } finally {
    if (!isStreaming) {
      deadline.pause();
      deadline.release();
    }
  }
}

/** Aborts a call when its time is up, or when its caller aborts it. */
class Deadline {
  readonly #controller = new AbortController();
  readonly signal = this.#controller.signal;
  readonly #startTimer: () => () => void;
  #cancelTimer: () => void;
  /** Stops listening to the caller's signal, which may outlive many calls. */
  readonly release: () => void;

  constructor(clock: Clock, child: string, ms: number, caller: AbortSignal | undefined) {
    const abort = (problem: string) =>
      this.#controller.abort(new CodedError('unreachable', problem));
    this.#startTimer = () =>
      clock.startTimer(ms, () => abort(`${child} did not respond within ${ms} ms`));
    this.#cancelTimer = this.#startTimer();
    const cancel = () => abort(`the call to ${child} was cancelled`);
    if (caller?.aborted) cancel();
    caller?.addEventListener('abort', cancel);
    this.release = () => caller?.removeEventListener('abort', cancel);
  }

  /** Rejects as soon as the call is aborted. Dialling itself cannot be aborted. */
  race<T>(work: Promise<T>): Promise<T> {
    const { signal } = this;
    return new Promise((resolve, reject) => {
      if (signal.aborted) reject(signal.reason);
      signal.addEventListener('abort', () => reject(signal.reason));
      work.then(resolve, reject);
    });
  }

  /**
   * Yields the chunks, restarting the timeout for each one. Time spent in the consumer does not
   * count.
   */
  async *watch(chunks: ByteStream): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of chunks) {
        this.pause();
        yield chunk;
        this.#cancelTimer = this.#startTimer();
      }
    } finally {
      this.pause();
    }
  }

  pause(): void {
    this.#cancelTimer();
  }
}
