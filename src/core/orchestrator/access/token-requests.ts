/** Creates and revokes the tokens of machines and users. */

import { reservesAllSiteNames } from '../../../services/values/core/reserved-names.ts';
import { limits } from '../../base/limits/limits.ts';
import { ok } from '../../base/result.ts';
import type { TokenRecord } from '../../model/messages/membership.ts';
import { hasExpired } from '../../model/token.ts';
import { type RequestHandler, refuseRequest } from '../requests/request-handler.ts';
import type { Changes } from '../state/changes.ts';
import type { OrchestratorState } from '../state/state.ts';
import { refuseLastAdministrator } from './administrators.ts';
import { addRevocation } from './revocations.ts';

export const createToken: RequestHandler<'createToken'> = (state, request, changes, atMs) => {
  const { id, secretHash, siteKey, role, expiresAtMs, name, user, uses } = request;
  if (state.tokens.has(id)) return refuseRequest('conflict', `token ${id} already exists`);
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
  if (tokensOf(state, user).length >= max) dropDeadToken(state, user, atMs);
  if (tokensOf(state, user).length >= max)
    return refuseRequest(
      'limit_reached',
      `${user ? `user ${user}` : 'an orchestrator'} can have at most ${max} tokens`,
    );
  const token = { id, secretHash, role, createdAtMs: atMs, expiresAtMs, usesLeft: uses };
  state.tokens.set(id, {
    ...token,
    ...(name !== undefined && { name }),
    ...(user !== undefined && { user, siteKey }),
  });
  noteChange(state, user, `has the new token ${id}`, changes);
  return ok({ effect: 'created', name: id });
};

export const revokeToken: RequestHandler<'revokeToken'> = (state, { id }, changes, atMs) => {
  const token = state.tokens.get(id);
  if (!token) return refuseRequest('not_found', `token ${id}`);
  const refusal = refuseLastAdministrator(state, { token: id }, atMs);
  if (refusal) return refusal;
  state.tokens.delete(id);
  if (isLoginToken(token) || token.role === 'enrol') addRevocation(state, id);
  noteChange(state, token.user, `no longer has token ${id}`, changes);
  return ok({ effect: 'deleted', name: id });
};

/** Whether the token is for the API. All other tokens let machines join. */
export function isLoginToken({ role }: TokenRecord): boolean {
  return role === 'admin' || role === 'viewer' || role === 'user';
}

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

/**
 * Drops an expired or used-up token to make room for a new one. Such tokens are not dropped
 * earlier, because an expired one can be valid again if the clock was ahead, and a child that
 * missed the join response retries with a used-up one (admission/idempotent-retry).
 */
function dropDeadToken(state: OrchestratorState, user: string | undefined, atMs: number): void {
  const endOf = ({ createdAtMs, expiresAtMs, usesLeft }: TokenRecord) =>
    usesLeft === 0 ? createdAtMs : (expiresAtMs ?? 0);
  const [first] = tokensOf(state, user)
    .filter((token) => hasExpired(token, atMs) || token.usesLeft === 0)
    .sort((a, b) => endOf(a) - endOf(b));
  if (first) state.tokens.delete(first.id);
}
