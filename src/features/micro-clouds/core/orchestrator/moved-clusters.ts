/**
 * Clusters that move to another topology of the same request. They keep running, and their nodes
 * get other labels (ADR 0025).
 */

import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import { clustersOf, type PlacedCluster, type TopologySpec } from '../topology.ts';
import type { OperationRecord } from './formation-records.ts';

/**
 * What the other topologies give up, and this one wants by the same name. `taken`: nodes that the
 * others need for something else.
 */
export function clustersMovedTo(
  state: OrchestratorState,
  taken: ReadonlyMap<string, unknown> | undefined,
  { together = [], topology }: Pick<OperationRecord, 'topology'> & Partial<OperationRecord>,
): readonly PlannedCluster[] {
  const { goals, operations } = state.formations;
  const own = goals.get(topology)?.clusters ?? [];
  const wanted = declaredIn(state, topology).filter(
    ({ cluster }) => !own.some((planned) => planned.cluster === cluster),
  );
  return together.flatMap((id) => {
    const other = operations.get(id)?.topology ?? topology;
    if (other === topology) return [];
    const kept = declaredIn(state, other);
    return (goals.get(other)?.clusters ?? []).filter(
      (planned) =>
        !kept.some(({ cluster }) => cluster === planned.cluster) &&
        !planned.members.some(({ node }) => taken?.has(node)) &&
        wanted.some((one) => isSameCluster(one, planned)),
    );
  });
}

function isSameCluster({ cluster, spec }: PlacedCluster, planned: PlannedCluster): boolean {
  const sharesNodes =
    spec.select !== undefined || planned.members.some(({ node }) => spec.nodes[node] !== undefined);
  return cluster === planned.cluster && sharesNodes;
}

function declaredIn(state: OrchestratorState, topology: string): readonly PlacedCluster[] {
  const spec = state.resource('Topology', topology)?.spec as TopologySpec | undefined;
  return spec ? clustersOf(spec) : [];
}

/** The clusters that exist already belong to this topology from now on. */
export function assignClusters(
  { formations }: OrchestratorState,
  topology: string,
  planned: readonly PlannedCluster[],
): void {
  for (const { name } of planned) {
    const cluster = formations.clusters.get(name);
    if (cluster && cluster.topology !== topology) formations.putCluster({ ...cluster, topology });
  }
}
