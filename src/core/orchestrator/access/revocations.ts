/**
 * The member keys and login tokens that operators have revoked most recently. Sites keep a copy,
 * because a backup cannot know what was revoked after it was taken (ADR 0092).
 */
import { limits } from '../../base/limits/limits.ts';
import type { OrchestratorState } from '../state/state.ts';

/** `id` is the id of a token, or a result of `keyIdOf`. */
export function addRevocation(state: OrchestratorState, id: string): void {
  state.revocations = [...state.revocations, id].slice(-limits.revocations);
}

export function removeRevocation(state: OrchestratorState, id: string): void {
  if (state.revocations.includes(id))
    state.revocations = state.revocations.filter((one) => one !== id);
}
