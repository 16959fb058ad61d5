/** Removes old operations and orphaned clusters under the cleanup policy. */
import type { ClockProbation } from '../../../../core/base/deadlines.ts';
import {
  type CleanupStep,
  cleanupPolicyOf,
} from '../../../../core/orchestrator/children/cleanup.ts';
import type { FormationView } from './child-formations.ts';
import { isOpen } from './formation-records.ts';
import { Formations } from './formations.ts';
import { whyNotEmpty } from './kept-data.ts';
import { beginOperation, type ChangeContext } from './topology-operations.ts';

export type FormationCleanupStep =
  | { readonly do: 'forgetOperations'; readonly endedBeforeMs: number }
  /** Dissolves the clusters of a deleted topology. */
  | { readonly do: 'endOrphans'; readonly topology: string };

export function decideCleanup(
  context: FormationView,
  nowMs: number,
  probation: ClockProbation,
): readonly FormationCleanupStep[] {
  const { state } = context;
  const formations = state.part(Formations);
  const policy = cleanupPolicyOf(state);
  const steps: FormationCleanupStep[] = [];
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

function mayHaveVolumes(context: FormationView, topology: string): boolean {
  return context.state
    .part(Formations)
    .clustersOf(topology)
    .some(({ formation }) => whyNotEmpty(context, formation.cluster) !== null);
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
      beginOperation(context, { action: 'dissolve', topology, isCleanup: true }, resource);
      changes.event(
        `topology/${topology}`,
        'dissolved by the cleanup policy: it was deleted without its clusters',
      );
      return;
    }
  }
}
