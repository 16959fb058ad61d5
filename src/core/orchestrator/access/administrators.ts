/**
 * Keeps the owners of a root from locking themselves out. An administrator has a valid token with
 * the role `admin`, or is a user with a valid token and that role everywhere. Logins do not count,
 * because their users are not known here. A cluster has the administrators of its parent.
 *
 *  - access/keep-last-administrator: No request removes the last administrator of a root.
 */
import type { RoleBindingSpec } from '../../kinds/role-binding/schema.ts';
import { hasExpired } from '../../model/token.ts';
import { refuseRequest } from '../requests/request-handler.ts';
import type { OrchestratorState } from '../state/state.ts';
import { bindingsIn } from './access-state.ts';

/** What a request would remove, by name or id. */
interface Removal {
  readonly user?: string;
  readonly tokens?: ReadonlySet<string>;
  readonly binding?: string;
  /** The new spec, if the role binding is replaced. */
  readonly replacement?: RoleBindingSpec;
}

/**
 * Returns a refusal if the removal would leave a root without an administrator, and null otherwise.
 */
export function refuseLastAdministrator(state: OrchestratorState, removal: Removal, nowMs: number) {
  if (state.upstream !== null || hasAdministrator(state, removal, nowMs)) return null;
  return hasAdministrator(state, {}, nowMs) ? refuseRequest('last_administrator', '') : null;
}

/**
 * If all administrators of a root look expired, returns the token that lasted longest. It has to
 * work again if the clock turns out to be ahead (access/no-lasting-lockout).
 */
export function findRecoveryToken(
  state: OrchestratorState,
  nowMs: number,
  expiring: ReadonlySet<string>,
) {
  if (state.upstream !== null || hasAdministrator(state, { tokens: expiring }, nowMs))
    return undefined;
  return administratorTokens(state, {})
    .sort((a, b) => (a.expiresAtMs ?? 0) - (b.expiresAtMs ?? 0))
    .at(-1);
}

function hasAdministrator(state: OrchestratorState, removal: Removal, nowMs: number): boolean {
  return administratorTokens(state, removal).some((token) => !hasExpired(token, nowMs));
}

function administratorTokens(state: OrchestratorState, removal: Removal) {
  const kept = bindingsIn(state).flatMap(({ name, spec }) =>
    name === removal.binding ? (removal.replacement ?? []) : spec,
  );
  const administrators = new Set(
    kept.flatMap(({ clusters, namespaces, role, users }) =>
      role === 'admin' && namespaces.length + clusters.length === 0 ? users : [],
    ),
  );
  return [...state.tokens.values()].filter((token) => {
    if (removal.tokens?.has(token.id) || token.isExpired) return false;
    if (token.user === undefined) return token.role === 'admin';
    return token.user !== removal.user && administrators.has(token.user);
  });
}
