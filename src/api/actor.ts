/** Names the sender of a request, for events. */
import type { FastifyRequest } from 'fastify';
import { ACTOR_HEADER } from './access.ts';

/** Undefined on routes that need no token. */
export function actorOf({ principal }: FastifyRequest): string | undefined {
  return principal.name || undefined;
}

/** For a request that is forwarded to a cluster. */
export function actorHeader({ principal }: FastifyRequest): Record<string, string> {
  return { [ACTOR_HEADER]: principal.name };
}
