/**
 * How long a source may act as its user.
 *
 *  - git/ends-with-token: A source whose author lacks `users.write` stops when the author's token
 *    expires or is revoked. Otherwise a stolen token would give permanent access.
 */
import { isAllowed, type Principal } from '../../../core/access/principal.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { hasExpired } from '../../../core/model/token.ts';
import { NO_TOKEN, timeForToken } from '../../../core/orchestrator/children/admission.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { GIT_SOURCE_KIND } from './schema.ts';
import type { GitSource } from './state.ts';

export function bindToToken(sender: Principal, request: ClientRequest): ClientRequest {
  if (request.type !== 'applyResource' || request.kind !== GIT_SOURCE_KIND) return request;
  if (isAllowed(sender, 'users.write')) return request;
  return { ...request, tokenId: sender.token?.id ?? NO_TOKEN };
}

/** Returns null while the source may act as its user. */
export function explainLostAuthority(
  state: OrchestratorState,
  { spec, tokenId, userCreatedAtMs }: GitSource,
  nowMs: number,
): string | null {
  if (state.resource('User', spec.user)?.createdAtMs !== userCreatedAtMs)
    return `the user ${spec.user} was deleted; apply the source again with an existing user`;
  if (tokenId === undefined) return null;
  const token = state.tokens.get(tokenId);
  if (token && !hasExpired(token, timeForToken(state, token, nowMs))) return null;
  // An expired token is removed when its user reaches the token limit.
  const cause = token ? 'has expired' : 'was revoked or has expired';
  return `the token ${tokenId} that applied this source ${cause}; check the source and apply it again`;
}
