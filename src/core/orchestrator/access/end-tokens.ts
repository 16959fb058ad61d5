/**
 * Removes tokens from the state, and tells the sites what becomes of the tokens that they have
 * issued there.
 */
import { limits } from '../../base/limits/limits.ts';
import type { FormerIssuer, Issuer, TokenRecord } from '../../model/messages/membership.ts';
import type { Changes } from '../state/changes.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf, keyOfFormer } from './access-state.ts';
import { descendantsOf, isChildOf, skipParent } from './lineage.ts';
import { addRevocation } from './revocations.ts';

/** Whether the token is for the API. All other tokens let machines join. */
export function isLoginToken({ role }: TokenRecord): boolean {
  return role === 'admin' || role === 'viewer' || role === 'user';
}

/** Whether the token can create tokens through the API, here or at a site. */
export function canIssue({ role }: TokenRecord): boolean {
  return role === 'admin' || role === 'user';
}

/** Revokes one token. The caller ends its children too, or gives them another issuer. */
export function endToken(
  state: OrchestratorState,
  token: TokenRecord,
  changes: Changes,
  fate: Pick<FormerIssuer, 'heir' | 'successor'> = {},
): void {
  const { id, role, user } = token;
  state.tokens.delete(id);
  if (isLoginToken(token) || role === 'enrol') addRevocation(state, id);
  if (canIssue(token)) addFormerIssuer(state, { kind: 'token', name: id, ...fate });
  noteTokenChange(state, user, `no longer has token ${id}`, changes);
}

/** Passes the children of a token that is about to be removed to the issuer of that token. */
export function passChildrenUp({ tokens }: OrchestratorState, parent: TokenRecord): void {
  for (const token of tokens.values())
    if (isChildOf(token, { token: parent.id })) tokens.set(token.id, skipParent(token, parent));
}

export function addFormerIssuer(state: OrchestratorState, former: FormerIssuer): void {
  const others = (state.formerIssuers ?? []).filter(
    ({ kind, name }) => kind !== former.kind || name !== former.name,
  );
  state.formerIssuers = [...others, former].slice(-limits.formerIssuers);
  state.access.changed();
}

/** Follows replacements, so that a thief cannot evade a revocation by rotating the token. */
export function findTokenOrSuccessor(
  state: OrchestratorState,
  id: string,
): TokenRecord | undefined {
  let current = id;
  // A successor is revoked after its predecessor, so one pass is enough.
  for (const { name, successor } of state.formerIssuers ?? [])
    if (name === current && successor !== undefined) current = successor;
  return state.tokens.get(id) ?? state.tokens.get(current);
}

/** Returns the issuer as it is now, or null if an orchestrator above has revoked it. */
export function followIssuer(state: OrchestratorState, issuer: Issuer): Issuer | null {
  const above = accessIndexOf(state).formers.filter(({ level }) => level > 0);
  for (const { level, name } of issuer.users) {
    const key = level > 0 && keyOfFormer(state, 'user', name);
    if (above.some((former) => former.level === level && former.name === key)) return null;
  }
  let { token } = issuer;
  // The bound protects against a parent that sends a cycle.
  for (let steps = 0; issuer.isAbove && steps < above.length; steps++) {
    const former = above.find(({ name }) => name === token);
    if (!former) break;
    if (former.heir === undefined) return null;
    token = former.heir;
  }
  return token === issuer.token ? issuer : { ...issuer, token };
}

/** Applies the revocations and rotations above to the tokens that their subjects issued here. */
export function followIssuersAbove(state: OrchestratorState, changes: Changes): void {
  for (const token of state.tokens.values()) {
    const issuer = token.issuer && followIssuer(state, token.issuer);
    if (issuer === token.issuer) continue;
    if (issuer) state.tokens.set(token.id, { ...token, issuer });
    else {
      for (const one of [...descendantsOf(state.tokens.values(), { token: token.id }), token])
        endToken(state, one, changes);
      changes.event('orchestrator', `token ${token.id} ended, because its issuer was revoked`);
    }
  }
}

export function noteTokenChange(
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
