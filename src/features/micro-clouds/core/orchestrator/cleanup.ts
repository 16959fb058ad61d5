/** Removes old operations and orphaned clusters under the cleanup policy. */
import type { ClockHistory } from '../../../../core/base/clock-history.ts';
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
  | { readonly do: 'forgetOperations'; readonly ids: readonly string[] }
  /** Dissolves the clusters of a deleted topology. */
  | { readonly do: 'endOrphans'; readonly topology: string };

export function decideCleanup(
  context: FormationView,
  clock: ClockHistory,
): readonly FormationCleanupStep[] {
  const { state } = context;
  const formations = state.part(Formations);
  const { operations, orphans } = cleanupPolicyOf(state);
  const steps: FormationCleanupStep[] = [];
  if (operations !== undefined) {
    const ids = formations.endedOperations((endedAtMs) => clock.hasOutlived(endedAtMs, operations));
    if (ids.length > 0) steps.push({ do: 'forgetOperations', ids });
  }
  if (orphans !== undefined)
    for (const [topology, { orphanedAtMs }] of formations.goals)
      if (orphanedAtMs !== undefined && clock.hasOutlived(orphanedAtMs, orphans))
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
      for (const id of formations.endedOperations(() => true))
        if (step.ids.includes(id)) formations.removeOperation(id);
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
