/**
 * What the leader cleans up under this orchestrator's cleanup policy. Without a policy, only the
 * limits in limits.ts apply.
 */

import type { FeatureCleanupStep } from '../../../features/orchestrator.ts';
import { type CleanupSpec, POLICY_NAME } from '../../kinds/cleanup/schema.ts';
import type { OrchestratorState } from '../state/state.ts';

export type CleanupStep =
  | FeatureCleanupStep
  /**
   * Records how long this cluster's parent wants nodes to keep unused images. Null means
   * indefinitely.
   */
  | { readonly do: 'setParentImages'; readonly retentionMs: number | null };

export function cleanupPolicyOf(state: OrchestratorState): CleanupSpec {
  return (state.resource('CleanupPolicy', POLICY_NAME)?.spec ?? {}) as CleanupSpec; // was parsed
}

/** How long nodes keep unused images, or null to keep them indefinitely. */
export function imageRetentionOf(state: OrchestratorState): number | null {
  return cleanupPolicyOf(state).images ?? state.parentImageRetentionMs;
}
