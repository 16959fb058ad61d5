/**
 * WebSocket upgrade requests. They pass through the same hooks and routes as all other requests,
 * and get the same errors. A route accepts one by taking over its socket.
 */
import type { FastifyReply } from 'fastify';
import type { RouteContext } from './context.ts';

/** Like `OpenStreams.enter`, and closes the connection when the stream has to end. */
export function superviseWebSocket({ streams }: RouteContext, reply: FastifyReply): AbortSignal {
  const ended = streams.enter(reply);
  ended.addEventListener('abort', () => reply.request.raw.socket.destroy());
  return ended;
}
