/** Creates and revokes tokens, of machines and of users. */
import { limits } from '../base/limits.ts';
import { ok } from '../base/result.ts';
import type { TokenRecord } from '../model/membership.ts';
import { hasExpired } from '../model/token.ts';
import { refuseLastAdministrator } from './administrators.ts';
import type { Changes } from './changes.ts';
import { type RequestHandler, refuseRequest } from './request-handler.ts';
import type { OrchestratorState } from './state.ts';

export const createToken: RequestHandler<'createToken'> = (state, request, changes, atMs) => {
  const { id, secretHash, role, expiresAtMs, user, uses } = request;
  if (state.tokens.has(id)) return refuseRequest('conflict', `token ${id}`);
  if (user !== undefined && !state.resource('User', user))
    return refuseRequest('not_found', `user ${user}`);
  // Each user has a limit, so that users cannot keep machines from joining.
  const max = user === undefined ? limits.tokens : limits.tokensPerUser;
  dropDeadTokens(state, user, max, atMs);
  if (tokensOf(state, user).length >= max)
    return refuseRequest('limit_reached', `${max} tokens${user ? ` of user ${user}` : ''}`);
  const token = { id, secretHash, role, createdAtMs: atMs, expiresAtMs, usesLeft: uses };
  state.tokens.set(id, user === undefined ? token : { ...token, user });
  noteChange(state, user, `has the new token ${id}`, changes);
  return ok({ effect: 'created', name: id });
};

export const revokeToken: RequestHandler<'revokeToken'> = (state, { id }, changes, atMs) => {
  const token = state.tokens.get(id);
  if (!token) return refuseRequest('not_found', `token ${id}`);
  // Releases without users have applied each such entry, and a replay must have the same result.
  // Without users, only the check before the proposal applies (src/drivers/request-checker.ts).
  const hasUsers = state.resourcesOf('User').length > 0;
  const refusal = hasUsers ? refuseLastAdministrator(state, { token: id }, atMs) : null;
  if (refusal) return refusal;
  state.tokens.delete(id);
  noteChange(state, token.user, `no longer has token ${id}`, changes);
  return ok({ effect: 'deleted', name: id });
};

export function validTokensOf(state: OrchestratorState, user: string, nowMs: number) {
  return tokensOf(state, user).filter((token) => !hasExpired(token, nowMs));
}

function tokensOf(state: OrchestratorState, user: string | undefined): TokenRecord[] {
  return [...state.tokens.values()].filter((token) => token.user === user);
}

function noteChange(
  state: OrchestratorState,
  user: string | undefined,
  message: string,
  changes: Changes,
): void {
  if (user === undefined) return;
  state.access.changed();
  changes.changedResources.add(`User/${user}`);
  changes.event(`user/${user}`, message);
}

/** An expired token is kept for this long, so that a user of it learns that it has expired. */
const EXPIRED_KEPT_MS = 7 * 86_400_000;

/**
 * Used-up tokens are kept too while there is room. A child that has lost the answer repeats its
 * request with the same token (A3).
 */
function dropDeadTokens(
  state: OrchestratorState,
  user: string | undefined,
  max: number,
  atMs: number,
): void {
  const tokens = tokensOf(state, user);
  const isFull = tokens.length >= max;
  const keptMs = isFull ? 0 : EXPIRED_KEPT_MS;
  for (const token of tokens)
    if (hasExpired(token, atMs - keptMs) || (isFull && token.usesLeft === 0))
      state.tokens.delete(token.id);
}
