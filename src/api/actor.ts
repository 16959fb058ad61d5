/** Names the sender of a request, for events. */
import type { FastifyRequest } from 'fastify';
import { parseToken } from '../core/model/token.ts';
import { bearerToken, isBeforeToken } from './access.ts';

/** The parent names its own user in this header when it forwards a request. */
const ACTOR_HEADER = 'tendril-actor';
const ACTOR_PATTERN = /^[ -~]{1,200}$/;

/**
 * `token k3x9`, with the public id of the token. Call it after the access was checked. Undefined
 * on routes that need no token.
 */
export function actorOf({ headers, routeOptions }: FastifyRequest): string | undefined {
  if (isBeforeToken(routeOptions.config.access)) return undefined;
  const text = bearerToken(headers.authorization);
  if (text !== undefined) {
    const token = parseToken(text);
    return token.ok ? `token ${token.value.id}` : undefined;
  }
  // Only the parent gets here without a token.
  const named = headers[ACTOR_HEADER];
  const isNamed = typeof named === 'string' && ACTOR_PATTERN.test(named);
  return isNamed ? `${named} of the parent` : 'the parent';
}

/** For a request that is forwarded to a cluster. */
export function actorHeader(request: FastifyRequest): Record<string, string> {
  const actor = actorOf(request);
  return actor === undefined ? {} : { [ACTOR_HEADER]: actor };
}
