/**
 * The member keys, login tokens and enrolment tokens that were revoked most recently. Sites keep a
 * copy, because a backup cannot know what was revoked after it was taken (ADR 0092).
 */

import { limits } from '../../base/limits/limits.ts';
import { keyIdOf, type MemberKey } from '../../model/messages/membership.ts';
import { managedClusterOf } from '../state/queries.ts';
import type { OrchestratorState } from '../state/state.ts';

/** `id` is the id of a token, or a result of `keyIdOf`. */
export function addRevocation(state: OrchestratorState, id: string): void {
  const ids = [...state.revocations, id];
  if (ids.length > limits.revocations) {
    // Only this list keeps a removed member of the formation out (admission/members-need-no-token).
    const members = new Set(managedClusterOf(state)?.members.map(keyIdOf));
    ids.sort((a, b) => Number(members.has(a)) - Number(members.has(b)));
  }
  state.revocations = ids.slice(-limits.revocations);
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

/** Includes the member's former key, which a backup from just after a rotation still has. */
export function revokeMemberKey(state: OrchestratorState, member: MemberKey): void {
  const { publicKeyFingerprint: key, rotation } = member;
  for (const publicKeyFingerprint of new Set([rotation?.formerKey ?? key, key]))
    addRevocation(state, keyIdOf({ publicKeyFingerprint }));
}

export function removeRevocation(state: OrchestratorState, id: string): void {
  if (state.revocations.includes(id))
    state.revocations = state.revocations.filter((one) => one !== id);
}
