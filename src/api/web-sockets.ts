/**
 * Requests that ask for a WebSocket. They pass the same hooks and routes as all others, and get the
 * same errors. A route accepts one by taking over its socket.
 */
import type { FastifyReply } from 'fastify';
import { limits } from '../core/base/limits.ts';
import { bearerToken } from './access.ts';
import type { RouteContext } from './context.ts';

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
