import type { RequestListener, Server } from 'node:http';
import type { Socket } from 'node:net';
import { limits } from '../../core/base/limits/limits.ts';

interface PipelineOptions {
  /** How many requests of one connection may await a response. */
  readonly max?: number;
  /** Called once for each connection that exceeds the limit. */
  readonly onClosed?: (socket: Socket) => void;
}

/**
 * Passes the requests of each connection to `listener`, one at a time. Closes a connection that
 * pipelines too many, because one packet can contain hundreds of requests.
 */
export function serveWithPipelineLimit(
  server: Server,
  listener: RequestListener,
  { max = limits.pipelinedRequests, onClosed }: PipelineOptions = {},
): void {
  const unanswered = new WeakMap<Socket, number>();
  const limit =
    (respond: RequestListener): RequestListener =>
    (request, response) => {
      const { socket } = request;
      const count = (unanswered.get(socket) ?? 0) + 1;
      if (count > max && !socket.destroyed) {
        onClosed?.(socket);
        // Use an undocumented method to stop Node from parsing the data that has already arrived.
        (socket as { parser?: { pause?(): void } }).parser?.pause?.();
        destroyWithoutStackTraces(socket);
      }
      // Destroy the request now, or Node would create an error object for it.
      if (socket.destroyed) return void request.destroy();
      unanswered.set(socket, count);
      response.once('close', () => unanswered.set(socket, (unanswered.get(socket) ?? 1) - 1));
      // A queued response never emits `close`, so whatever its handler has opened would leak.
      if (response.socket) respond(request, response);
      else
        response.once('socket', () =>
          process.nextTick(() => socket.destroyed || respond(request, response)),
        );
    };
  // Node would queue its own responses to a missing Host and an unknown Expect, without a limit.
  Object.assign(server, { requireHostHeader: false });
  server.on(
    'checkExpectation',
    limit((_request, response) => response.writeHead(417).end()),
  );
  server.on('request', limit(listener));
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
