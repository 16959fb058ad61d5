/**
 * The member keys, login tokens and enrolment tokens that were revoked most recently. Sites keep a
 * copy, because a backup cannot know what was revoked after it was taken (ADR 0033). The
 * orchestrator itself remembers many more keys, in `endedKeys`.
 */

import { limits } from '../../base/limits/limits.ts';
import { type EndedKey, keyIdOf, type MemberKey } from '../../model/messages/membership.ts';
import type { OrchestratorState } from '../state/state.ts';

/** Matches a result of `keyIdOf`. The id of a token is shorter. */
const KEY_ID = /^[0-9a-f]{16}$/;

/** `id` is the id of a token, or a result of `keyIdOf`. */
export function addRevocation(state: OrchestratorState, id: string): void {
  const ids = [...state.revocations.filter((one) => one !== id), id];
  const dropped = ids.length > limits.revocations ? chooseDropped(state, ids) : undefined;
  state.revocations = ids.filter((one) => one !== dropped);
}

/**
 * Any user can revoke any number of tokens, so tokens do not displace the keys in one half of the
 * list. A key that a formation names goes last, because nothing else keeps its box out.
 */
function chooseDropped(state: OrchestratorState, ids: readonly string[]): string | undefined {
  const tokens = ids.filter((id) => !KEY_ID.test(id));
  if (tokens.length > limits.revocations / 2) return tokens[0];
  const members = state.queries.flatMap((feature) => feature.formationMembers?.(state) ?? []);
  const named = new Set(members.map(keyIdOf));
  return ids.find((id) => KEY_ID.test(id) && !named.has(id)) ?? tokens[0] ?? ids[0];
}

/** Whether this orchestrator has removed the member with this key. */
export function isRevokedHere(state: OrchestratorState, member: MemberKey): boolean {
  return state.revocations.includes(keyIdOf(member));
}

/** Whether the parent has removed the key, which the nodes of a formed cluster have at both. */
export function isRevokedByParent(state: OrchestratorState, member: MemberKey): boolean {
  const id = keyIdOf(member);
  return state.queries.some((feature) => feature.parentRevocations?.(state).includes(id));
}

/** Whether a member has had this key when it was revoked or removed. */
export function hasKeyEnded(state: OrchestratorState, member: MemberKey): boolean {
  const id = keyIdOf(member);
  return isRevokedHere(state, member) || state.endedKeys.some((one) => one.id === id);
}

/** Includes the member's former key, which a backup from just after a rotation still has. */
export function revokeMemberKey(
  state: OrchestratorState,
  member: MemberKey,
  site?: EndedKey['site'],
): void {
  for (const id of keyIdsOf(member)) addRevocation(state, id);
  endKey(state, member, site);
}

/** Keeps the key from joining again, without telling the sites. */
export function endKey(state: OrchestratorState, member: MemberKey, site?: EndedKey['site']): void {
  const ids = keyIdsOf(member);
  const ended = ids.map((id) => (site && id === keyIdOf(member) ? { id, site } : { id }));
  const others = state.endedKeys.filter(({ id }) => !ids.includes(id));
  state.endedKeys = [...others, ...ended].slice(-limits.endedKeys);
}

function keyIdsOf({ publicKeyFingerprint: key, rotation }: MemberKey): string[] {
  const keys = [...new Set([rotation?.formerKey ?? key, key])];
  return keys.map((publicKeyFingerprint) => keyIdOf({ publicKeyFingerprint }));
}

/** For a node that a formation sends back, and for the joins in a log of protocol 1. */
export function removeRevocation(state: OrchestratorState, id: string): void {
  if (state.revocations.includes(id))
    state.revocations = state.revocations.filter((one) => one !== id);
  if (state.endedKeys.some((one) => one.id === id))
    state.endedKeys = state.endedKeys.filter((one) => one.id !== id);
}
