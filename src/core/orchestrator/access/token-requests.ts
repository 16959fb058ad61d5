/** Creates the tokens of machines and users. */

import { reservesAllSiteNames } from '../../../services/values/core/reserved-names.ts';
import { limits } from '../../base/limits/limits.ts';
import { ok } from '../../base/result.ts';
import type { TokenRecord } from '../../model/messages/membership.ts';
import { hasExpired } from '../../model/token.ts';
import { type RequestHandler, refuseRequest } from '../requests/request-handler.ts';
import type { OrchestratorState } from '../state/state.ts';
import {
  addFormerIssuer,
  canIssue,
  followIssuer,
  noteTokenChange,
  passChildrenUp,
} from './end-tokens.ts';

export const createToken: RequestHandler<'createToken'> = (state, request, changes, atMs) => {
  const { by, id, secretHash, siteKey, role, expiresAtMs, name, user, uses } = request;
  if (state.tokens.has(id)) return refuseRequest('conflict', `token ${id} already exists`);
  // The issuer's revocation may have entered the log since the API checked the request.
  const issuer = by && followIssuer(state, by);
  if (issuer === null || (by?.token !== undefined && !by.isAbove && !state.tokens.has(by.token)))
    return refuseRequest('token_unknown', '');
  if (user !== undefined && !state.resource('User', user))
    return refuseRequest('not_found', `user ${user}`);
  // The join would be refused too, but by then the token is on a machine far away.
  if (role === 'cluster' && name === undefined && reservesAllSiteNames(state))
    return refuseRequest(
      'invalid_request',
      `${state.name} has a parent, so each of its sites needs its own token; add --name NAME`,
    );
  // Each user has a separate limit, so that users cannot keep machines from joining.
  const max = user === undefined ? limits.tokens : limits.tokensPerUser;
  const isFull = tokensOf(state, user).length >= max;
  const dead = isFull ? findDeadToken(state, user, atMs) : undefined;
  if (isFull && !dead)
    return refuseRequest(
      'limit_reached',
      `${user ? `user ${user}` : 'an orchestrator'} can have at most ${max} tokens`,
    );
  const token = { id, secretHash, role, createdAtMs: atMs, expiresAtMs, usesLeft: uses };
  state.tokens.set(id, {
    ...token,
    ...(name !== undefined && { name }),
    ...(user !== undefined && { user, siteKey }),
    ...(issuer && { issuer }),
  });
  if (dead) dropToken(state, dead);
  noteTokenChange(state, user, `has the new token ${id}`, changes);
  return ok({ effect: 'created', name: id });
};

export function validTokensOf(state: OrchestratorState, user: string, nowMs: number) {
  return tokensOf(state, user).filter((token) => !hasExpired(token, nowMs));
}

function tokensOf(state: OrchestratorState, user: string | undefined): TokenRecord[] {
  return [...state.tokens.values()].filter((token) => token.user === user);
}

/**
 * Finds an expired or used-up token that can make room for a new one. Such tokens are not
 * dropped earlier, because an expired one can be valid again if the clock was ahead, and a child
 * that missed the join response retries with a used-up one (admission/idempotent-retry).
 */
function findDeadToken(state: OrchestratorState, user: string | undefined, atMs: number) {
  const endOf = ({ createdAtMs, expiresAtMs, usesLeft }: TokenRecord) =>
    usesLeft === 0 ? createdAtMs : (expiresAtMs ?? 0);
  const [first] = tokensOf(state, user)
    .filter((token) => hasExpired(token, atMs) || token.usesLeft === 0)
    .sort((a, b) => endOf(a) - endOf(b));
  return first;
}

/** Unlike a revocation, this ends no other token (access/ends-with-issuer). */
function dropToken(state: OrchestratorState, token: TokenRecord): void {
  passChildrenUp(state, token);
  state.tokens.delete(token.id);
  const heir = token.issuer?.token;
  if (heir !== undefined && canIssue(token))
    addFormerIssuer(state, { kind: 'token', name: token.id, heir });
}
