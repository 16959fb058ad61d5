/**
 * The member keys, login tokens and enrolment tokens that were revoked most recently. Sites keep a
 * copy, because a backup cannot know what was revoked after it was taken (ADR 0092).
 */

import { limits } from '../../base/limits/limits.ts';
import { keyIdOf, type MemberKey } from '../../model/messages/membership.ts';
import type { OrchestratorState } from '../state/state.ts';

/** `id` is the id of a token, or a result of `keyIdOf`. */
export function addRevocation(state: OrchestratorState, id: string): void {
  state.revocations = [...state.revocations, id].slice(-limits.revocations);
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
