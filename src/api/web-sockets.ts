/**
 * Requests that ask for a WebSocket. They pass the same hooks and routes as all others, and get the
 * same errors. A route accepts one by taking over its socket.
 */
import { type IncomingMessage, type RequestListener, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { limits } from '../core/base/limits.ts';
import { bearerToken } from './access.ts';
import type { RouteContext } from './context.ts';

/** Makes a listener for the event `upgrade` of a server. */
export function asRequest(
  listener: RequestListener,
): (request: IncomingMessage, socket: Duplex, head: Buffer) => void {
  return (request, socket, head) => {
    if (head.length > 0) socket.unshift(head);
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    try {
      response.assignSocket(request.socket);
    } catch {
      socket.destroy(); // the client has not waited for the answer to its previous request
      return;
    }
    response.once('finish', () => socket.end(() => socket.destroy()));
    listener(request, response);
  };
}

/**
 * As `OpenStreams.enter`. Ends the connection when the API closes, and when its token is revoked or
 * expires.
 */
export function superviseWebSocket(
  { backend, clock, streams }: RouteContext,
  reply: FastifyReply,
): AbortSignal {
  const { headers, socket } = reply.request.raw;
  const token = bearerToken(headers.authorization);
  let cancelTimer = (): void => undefined;
  const ended = streams.enter(reply);
  ended.addEventListener('abort', () => {
    cancelTimer();
    socket.destroy();
  });
  const checkToken = (): void => {
    if (socket.destroyed || token === undefined) return;
    if (!backend.authenticate(token).ok) socket.destroy();
    else cancelTimer = clock.startTimer(limits.debugHeartbeatMs, checkToken);
  };
  checkToken();
  return ended;
}
