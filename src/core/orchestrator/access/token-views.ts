/** Tokens as the API shows them. */
import { nameOfUser } from '../../access/access-index.ts';
import type { TokenRecord } from '../../model/messages/membership.ts';
import type { TokenView } from '../../model/views/views.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf } from './access-state.ts';

/** Includes the tokens of users that were declared above this orchestrator. */
export function tokenViews(state: OrchestratorState): TokenView[] {
  const above = [...accessIndexOf(state).tokens.values()]
    .filter(({ owner }) => owner.level > 0)
    .map(
      ({ createdAtMs, expiresAtMs, id, owner }): TokenView => ({
        id,
        role: 'user',
        user: nameOfUser(owner),
        createdAtMs,
        expiresAtMs,
        usesLeft: null,
      }),
    );
  return [...Array.from(state.tokens.values(), tokenView), ...above];
}

export function tokenView(record: TokenRecord): TokenView {
  const { createdAtMs, expiresAtMs, id, issuer, name, role, user, usesLeft } = record;
  const token = issuer?.token && `${issuer.token}${issuer.isAbove ? ' of the parent' : ''}`;
  const users = issuer?.users.map(nameOfUser) ?? [];
  return {
    id,
    role,
    ...(user !== undefined && { user }),
    ...(name !== undefined && { name }),
    issuer: token || users.length > 0 ? { ...(token && { token }), users } : null,
    createdAtMs,
    expiresAtMs,
    usesLeft,
  };
}
