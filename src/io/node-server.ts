/**
 * Passes the calls of a node's parent to their handlers. The server has no port: it responds on
 * connections that the node has dialled, which only the parent can request, over the uplink.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { limits } from '../core/base/limits/limits.ts';
import { parseJson } from '../core/base/parse-json.ts';
import { tolerant } from '../core/model/compatibility.ts';
import { CodedError } from '../core/model/errors.ts';
import { TUNNEL_PATH } from '../core/model/messages/connections.ts';
import { type ByteStream, matchPath, type NodeCall } from '../core/model/messages/node-call.ts';
import { validate } from '../core/model/validation.ts';
import { readBody } from './http-client.ts';
import { sendBytes, sendError } from './http-responses.ts';
import { onBodylessUpgrade } from './web-socket-proxy.ts';

const CONTENT_TYPES = { file: 'application/octet-stream', log: 'text/plain; charset=utf-8' };

/** Create one with `handle`, which checks the types. */
export interface NodeCallHandler {
  readonly call: Pick<NodeCall<object, unknown>, 'method' | 'path' | 'input' | 'output'>;
  respond(input: object, signal: AbortSignal): unknown;
}

/**
 * Creates the handler for a call. `respond` receives validated input, and a signal that aborts when
 * the caller disconnects. If it throws a `CodedError`, that error is sent to the caller.
 */
export function handle<Input extends object, Output>(
  call: NodeCall<Input, Output>,
  respond: (input: Input, signal: AbortSignal) => NoInfer<Output> | Promise<NoInfer<Output>>,
): NodeCallHandler {
  return { call, respond };
}

export interface NodeServerComponents {
  /** Called for each request. Rejects with a `CodedError` if the node cannot respond yet. */
  readonly handlers: () => Promise<readonly NodeCallHandler[]>;
  /** Takes over a connection that carries streams to the instances of this node. */
  readonly serveTunnel: (socket: Duplex, head: Buffer) => void;
}

export class NodeServer {
  readonly #handlers: NodeServerComponents['handlers'];
  readonly #server: Server;
  readonly #served = new Set<Duplex>();
  #isClosed = false;

  constructor({ handlers, serveTunnel }: NodeServerComponents) {
    this.#handlers = handlers;
    this.#server = createServer((request, response) => {
      this.#respond(request, response).catch((error: unknown) => sendError(response, error));
    });
    onBodylessUpgrade(this.#server, ({ url }, socket, head) => {
      if (url === TUNNEL_PATH) serveTunnel(socket, head);
      else socket.destroy();
    });
  }

  /**
   * Invokes a handler directly, without a connection or timeout. Used by an orchestrator in the
   * same process.
   */
  async call<Input extends object, Output>(
    call: NodeCall<Input, Output>,
    input: Input,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<Output> {
    const handler = (await this.#handlers()).find((other) => other.call === call);
    if (handler === undefined) throw new CodedError('not_found', call.path);
    return (await handler.respond(input, signal)) as Output; // `handle` has checked the type
  }

  serve(connection: Duplex): void {
    if (this.#isClosed) {
      connection.destroy();
      return;
    }
    this.#served.add(connection);
    connection.once('close', () => this.#served.delete(connection));
    connection.on('error', () => connection.destroy());
    this.#server.emit('connection', connection);
  }

  /**
   * Closes all connections. An open one would keep the process running and continue to receive
   * streams.
   */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#served) connection.destroy();
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://node');
    for (const { call, respond } of await this.#handlers()) {
      const parameters = call.method === request.method ? matchPath(call.path, pathname) : null;
      if (parameters === null) continue;
      const sent =
        call.method === 'POST'
          ? parseJson((await readBody(request, limits.requestBodyBytes)).toString())
          : { ...Object.fromEntries(searchParams), ...parameters };
      const input = validate(tolerant(call.input), sent);
      if (!input.ok) throw new CodedError('invalid_request', pathname, input.error);
      const output = await respond(input.value, gone.signal);
      if (typeof call.output === 'string')
        return sendBytes(response, CONTENT_TYPES[call.output], output as ByteStream);
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(output));
      return;
    }
    throw new CodedError('not_found', pathname);
  }
}
