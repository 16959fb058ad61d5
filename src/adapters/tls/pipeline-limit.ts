import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { limits } from '../../core/base/limits/limits.ts';

/**
 * Closes the connections of HTTP clients that pipeline requests without waiting for responses,
 * because one packet can contain hundreds of requests.
 */
export class PipelineLimit {
  readonly #closed: (socket: Socket) => void;
  /** The number of unanswered requests, by connection. */
  readonly #unanswered = new WeakMap<Socket, number>();

  /** `closed` is called once for each connection that is closed. */
  constructor(closed: (socket: Socket) => void = () => undefined) {
    this.#closed = closed;
  }

  /** Returns false if the connection is closed, in which case the request needs no response. */
  admits(request: IncomingMessage, response: ServerResponse): boolean {
    const { socket } = request;
    if (socket.destroyed) {
      // This request arrived in the same packet as one over the limit. Node would create an error
      // for each such request.
      request.destroy();
      return false;
    }
    const unanswered = (this.#unanswered.get(socket) ?? 0) + 1;
    if (unanswered > limits.pipelinedRequests) {
      this.#closed(socket);
      // Undocumented: Node stops parsing the data that has already arrived.
      (socket as { parser?: { pause?(): void } }).parser?.pause?.();
      destroyWithoutStackTraces(socket);
      request.destroy();
      return false;
    }
    this.#unanswered.set(socket, unanswered);
    response.once('close', () =>
      this.#unanswered.set(socket, (this.#unanswered.get(socket) ?? 1) - 1),
    );
    return true;
  }
}

/**
 * Node creates an error for each of the hundreds of waiting requests. Nearly all of the time is
 * spent on their stack traces, so they are switched off.
 */
function destroyWithoutStackTraces(socket: Socket): void {
  const { stackTraceLimit } = Error;
  socket.prependOnceListener('close', () => {
    Error.stackTraceLimit = 0;
  });
  socket.once('close', () => {
    Error.stackTraceLimit = stackTraceLimit;
  });
  socket.destroy();
}
