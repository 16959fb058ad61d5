/**
 * HTTP/1.1 to the container engine over its unix socket. Short requests share a few persistent
 * connections. Each stream (events, logs, pulls) has its own, so that it does not delay requests.
 *
 * Calls reject with `unavailable` if there is no response, and resolve for a response of any
 * status.
 */
import type { Agent, IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import type * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  BodyTooLarge,
  createAgent,
  type HttpRequest,
  readBody,
  sendRequest,
} from '../../../io/http-client.ts';
import { systemCode } from '../../../io/system-code.ts';
import { refusalSchema } from './engine-schemas.ts';

export interface EngineCall {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as JSON; a buffer or a stream is sent as a tar archive. */
  readonly body?: object | Buffer | Readable;
  /** The call fails if the engine sends nothing for this long. 0 means no limit. */
  readonly idleTimeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface EngineReply {
  readonly status: number;
  readonly text: string;
}

/** Makes calls with the API version that the engine supports. */
export type EngineCalls = Pick<EngineHttp, 'call' | 'stream'>;

export class EngineHttp {
  readonly socketPath: string;
  readonly #agent = createAgent('http:', { keepAlive: true, maxSockets: limits.engineConnections });
  readonly #streams = new Set<Readable>();

  constructor(socketPath: string) {
    this.socketPath = socketPath;
  }

  async call(call: EngineCall): Promise<EngineReply> {
    const response = await this.#send(call, this.#agent);
    try {
      return { status: response.statusCode ?? 0, text: await readBounded(response) };
    } catch (error) {
      response.destroy();
      throw error instanceof CodedError ? error : this.#unanswered(error);
    }
  }

  /**
   * Resolves when the headers have arrived, whatever the status. The response fails if the engine
   * goes down. After an upgrade, the caller uses the response's socket.
   */
  async stream(call: EngineCall): Promise<IncomingMessage> {
    const response = await this.#send({ idleTimeoutMs: 0, ...call });
    const stream = response.statusCode === 101 ? response.socket : response;
    this.#streams.add(stream);
    stream.once('close', () => this.#streams.delete(stream));
    return response;
  }

  close(): void {
    this.#agent.destroy();
    for (const stream of this.#streams) stream.destroy();
  }

  async #send(call: EngineCall, agent?: Agent): Promise<IncomingMessage> {
    const query = call.query === undefined ? '' : `?${new URLSearchParams(call.query)}`;
    const { body, headers } = contentOf(call);
    let wasReused = false;
    const request: HttpRequest = {
      to: { socketPath: this.socketPath },
      method: call.method,
      path: call.path + query,
      headers: { ...call.headers, ...headers, host: 'engine' },
      body,
      agent,
      signal: call.signal,
      idleTimeoutMs: call.idleTimeoutMs ?? limits.engineReplyTimeoutMs,
      onSocket: (_socket, isReused) => {
        wasReused = isReused;
      },
    };
    try {
      return await sendRequest(request);
    } catch (error) {
      // The engine closed an idle connection just as it was reused. All calls are safe to retry.
      if (wasReused && ['ECONNRESET', 'EPIPE'].includes(systemCode(error)))
        return await sendRequest(request).catch((again: unknown) =>
          Promise.reject(this.#unanswered(again)),
        );
      throw error instanceof CodedError ? error : this.#unanswered(error);
    }
  }

  #unanswered(cause: unknown): CodedError {
    const why = cause instanceof Error ? cause.message : String(cause);
    return new CodedError(
      'unavailable',
      `the container engine at ${this.socketPath} is not responding (${why})`,
      [],
      cause,
    );
  }
}

function contentOf({ body }: EngineCall): {
  readonly body?: Buffer | Readable;
  readonly headers?: Readonly<Record<string, string>>;
} {
  if (body === undefined) return {};
  if (body instanceof Readable) return { body, headers: { 'content-type': 'application/x-tar' } };
  const bytes = Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body));
  const type = bytes === body ? 'application/x-tar' : 'application/json';
  return { body: bytes, headers: { 'content-type': type } };
}

/** Reads the body of an error response to a streaming call. */
export async function readRefusal(response: IncomingMessage): Promise<EngineReply> {
  return { status: response.statusCode ?? 0, text: await readBounded(response) };
}

async function readBounded(response: IncomingMessage): Promise<string> {
  try {
    return (await readBody(response, limits.responseBodyBytes)).toString();
  } catch (error) {
    if (!(error instanceof BodyTooLarge)) throw error;
    throw new CodedError('runtime_failed', "the container engine's response is too large");
  }
}

/** Throws `runtime_failed` if the reply does not match `schema`. */
export function parseReply<T extends z.ZodMiniType>(schema: T, text: string): z.output<T> {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw new CodedError('runtime_failed', "the container engine's response is not JSON");
  }
  const parsed = schema.safeParse(json);
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0];
  throw new CodedError(
    'runtime_failed',
    `invalid ${issue?.path.join('.')} in the container engine's response: ${issue?.message}`,
  );
}

/** Throws `runtime_failed` with the engine's message if the reply is an error. */
export function succeeded(reply: EngineReply): EngineReply {
  if (reply.status >= 200 && reply.status < 400) return reply;
  throw new CodedError('runtime_failed', refusalMessage(reply));
}

/** Like `succeeded`, but returns false for 404. */
export function found(reply: EngineReply): boolean {
  return reply.status === 404 ? false : succeeded(reply) === reply;
}

/** The message in an error response from the engine. */
export function refusalMessage(reply: EngineReply): string {
  try {
    return parseReply(refusalSchema, reply.text).message;
  } catch {
    return `status ${reply.status}`;
  }
}

/** Parses a stream of JSON objects, one per line. */
export async function* jsonLines<T extends z.ZodMiniType>(
  schema: T,
  stream: AsyncIterable<Buffer>,
): AsyncGenerator<z.output<T>> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of stream) {
    rest += decoder.decode(chunk, { stream: true });
    let start = 0;
    for (let end = rest.indexOf('\n'); end >= 0; end = rest.indexOf('\n', start)) {
      const line = rest.slice(start, end).trim();
      start = end + 1;
      if (line !== '') yield parseReply(schema, line);
    }
    rest = rest.slice(start);
    if (rest.length > limits.responseBodyBytes)
      throw new CodedError('runtime_failed', 'the container engine sent a line that is too long');
  }
  if (rest.trim() !== '') yield parseReply(schema, rest);
}
