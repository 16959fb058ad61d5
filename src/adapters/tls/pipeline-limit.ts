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

  /**
   * Counts a request against its connection's limit. Returns false if the connection has been
   * closed, in which case the request needs no response.
   */
  admits(request: IncomingMessage, response: ServerResponse): boolean {
    const { socket } = request;
    if (socket.destroyed) {
      // This request arrived in the same packet as one that exceeded the limit. Destroy it now, or
      // Node would create an error object for it.
      request.destroy();
      return false;
    }
    const unanswered = (this.#unanswered.get(socket) ?? 0) + 1;
    if (unanswered > limits.pipelinedRequests) {
      this.#closed(socket);
      // Use an undocumented method to stop Node from parsing the data that has already arrived.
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
 * Destroys the socket with stack traces disabled. Node creates an error for each of the hundreds of
 * pending requests, and their stack traces would take nearly all of the time.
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
