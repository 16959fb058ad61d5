/** Which copies of clusters and regions an operation plans, and when it must not. */
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { declaredChildNames } from '../../../../services/values/core/reserved-names.ts';
import { plannedUnits, scaledPathOf } from '../kinds/scaling-policy/copies.ts';
import type { ScalingPolicySpec } from '../kinds/scaling-policy/schema.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import type { FormationView } from './child-formations.ts';
import type { OperationRecord } from './formation-records.ts';

/**
 * The count for each path that has or gets copies. As with a node count, a user's change of the
 * topology resets it only if no policy controls it any more.
 */
export function chooseCopyCounts(
  state: OrchestratorState,
  present: readonly PlannedCluster[],
  { action, scaled }: Pick<OperationRecord, 'action' | 'scaled'>,
): ReadonlyMap<string, number> {
  const isControlled = (path: string) =>
    state
      .resourcesOf('ScalingPolicy')
      .map(({ spec }) => spec as ScalingPolicySpec) // parsed when it was applied
      .some((policy) => policy.unit !== 'nodes' && scaledPathOf(policy) === path);
  const counts = new Map<string, number>();
  for (const path of new Set(present.flatMap(({ copyOf }) => copyOf ?? [])))
    if (action === 'replace' || action === 'scale' || isControlled(path))
      counts.set(path, plannedUnits(present, path).length);
  if (scaled && scaled.unit !== 'nodes') counts.set(scaled.path, scaled.count);
  return counts;
}

/** values/names-need-tokens: a new copy must not get the values and secrets of a declared site. */
export function findTakenNames(
  { state }: FormationView,
  present: readonly PlannedCluster[],
  planned: readonly PlannedCluster[],
): string[] {
  const declared = declaredChildNames(state);
  return planned
    .filter(({ copyOf, name }) => copyOf && declared.has(name))
    .filter(({ name }) => !present.some((one) => one.name === name))
    .map(({ name }) => `${name} is the name of a declared site`);
}
