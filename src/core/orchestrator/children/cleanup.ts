/**
 * What the leader cleans up under this orchestrator's cleanup policy. Without a policy, only the
 * limits in limits.ts apply.
 */

import {
  type FormationView,
  holdsVolumes,
} from '../../../features/micro-clouds/core/orchestrator/child-formations.ts';
import { isOpen } from '../../../features/micro-clouds/core/orchestrator/formation-records.ts';
import { Formations } from '../../../features/micro-clouds/core/orchestrator/formations.ts';
import {
  beginOperation,
  type ChangeContext,
} from '../../../features/micro-clouds/core/orchestrator/topology-operations.ts';
import { unreachable } from '../../base/assert.ts';
import type { ClockProbation } from '../../base/deadlines.ts';
import { type CleanupSpec, POLICY_NAME } from '../../kinds/cleanup/schema.ts';
import type { OrchestratorState } from '../state/state.ts';

export type CleanupStep =
  | { readonly do: 'forgetOperations'; readonly endedBeforeMs: number }
  /** Dissolves the clusters of a deleted topology. */
  | { readonly do: 'endOrphans'; readonly topology: string }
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

export function decideCleanup(
  context: FormationView,
  nowMs: number,
  probation: ClockProbation,
): readonly CleanupStep[] {
  const { state } = context;
  const formations = state.part(Formations);
  const policy = cleanupPolicyOf(state);
  const steps: CleanupStep[] = [];
  if (policy.operations !== undefined && probation.allows(policy.operations)) {
    const endedBeforeMs = nowMs - policy.operations;
    if (formations.operationsEndedBefore(endedBeforeMs).length > 0)
      steps.push({ do: 'forgetOperations', endedBeforeMs });
  }
  if (policy.orphans !== undefined && probation.allows(policy.orphans))
    for (const [topology, { orphanedAtMs }] of formations.goals)
      if (orphanedAtMs !== undefined && orphanedAtMs < nowMs - policy.orphans)
        if (!mayHaveVolumes(context, topology)) steps.push({ do: 'endOrphans', topology });
  return steps;
}

/** A cluster that has not reported to this leader may have volumes of its own services. */
function mayHaveVolumes(context: FormationView, topology: string): boolean {
  return context.state
    .part(Formations)
    .clustersOf(topology)
    .some(
      ({ formation: { cluster } }) =>
        holdsVolumes(context, cluster) || !context.observations.children.get(cluster)?.formation,
    );
}

/** Applies a cleanup step, unless it has become outdated. */
export function applyCleanupStep(context: ChangeContext, step: CleanupStep): void {
  const { changes, state } = context;
  const formations = state.part(Formations);
  switch (step.do) {
    case 'forgetOperations':
      for (const id of formations.operationsEndedBefore(step.endedBeforeMs))
        formations.removeOperation(id);
      return;
    case 'endOrphans': {
      const { topology } = step;
      const last = formations.operationOf(topology);
      if (formations.goals.get(topology)?.orphanedAtMs === undefined || !last || isOpen(last))
        return;
      const resource = state.resource('Topology', topology);
      beginOperation(context, { action: 'dissolve', topology }, resource);
      changes.event(
        `topology/${topology}`,
        'dissolved by the cleanup policy: it was deleted without its clusters',
      );
      return;
    }
    case 'setParentImages':
      state.parentImageRetentionMs = step.retentionMs;
      return;
    default:
      unreachable(step);
  }
}
