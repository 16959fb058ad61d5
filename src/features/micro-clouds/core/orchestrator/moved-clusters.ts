/**
 * Clusters that move to another topology of the same request. They keep running, and their nodes
 * get other labels (ADR 0048).
 */

import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import { clustersOf, type PlacedCluster, type TopologySpec } from '../topology.ts';
import type { OperationRecord } from './formation-records.ts';
import { Formations } from './formations.ts';

/**
 * The clusters that other topologies release and this one claims under the same name. `taken` holds
 * the nodes that the other topologies need for something else.
 */
export function clustersMovedTo(
  state: OrchestratorState,
  taken: ReadonlyMap<string, unknown> | undefined,
  { together = [], topology }: Pick<OperationRecord, 'topology'> & Partial<OperationRecord>,
): readonly PlannedCluster[] {
  const { goals, operations } = state.part(Formations);
  const own = goals.get(topology)?.clusters ?? [];
  const wanted = declaredIn(state, topology).filter(
    ({ cluster }) => !own.some((planned) => planned.cluster === cluster),
  );
  return together.flatMap((id) => {
    const other = operations.get(id)?.topology ?? topology;
    // A topology with canaries keeps its clusters until the user promotes them.
    if (other === topology || specOf(state, other)?.strategy.type === 'canary') return [];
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

function specOf(state: OrchestratorState, topology: string): TopologySpec | undefined {
  return state.resource('Topology', topology)?.spec as TopologySpec | undefined;
}

function declaredIn(state: OrchestratorState, topology: string): readonly PlacedCluster[] {
  const spec = specOf(state, topology);
  return spec ? clustersOf(spec) : [];
}

/** Transfers the clusters that already exist to this topology. */
export function assignClusters(
  state: OrchestratorState,
  topology: string,
  planned: readonly PlannedCluster[],
): void {
  const formations = state.part(Formations);
  for (const { name } of planned) {
    const cluster = formations.clusters.get(name);
    if (cluster && cluster.topology !== topology) formations.putCluster({ ...cluster, topology });
  }
}
