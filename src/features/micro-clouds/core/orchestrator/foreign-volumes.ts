/**
 * Services of any namespace may run in a formed cluster, and their volumes are deleted with it. A
 * request that dissolves clusters therefore needs permission to delete those volumes.
 */
import { isAllowed, type Principal } from '../../../../core/access/principal.ts';
import { scopeOfVolume } from '../../../../core/access/scopes.ts';
import { isEqual } from '../../../../core/base/equal.ts';
import type { RequestRefusal } from '../../../../core/model/requests.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import type { TopologySpec } from '../topology.ts';
import { Formations } from './formations.ts';

const KIND = 'Topology';

/**
 * Returns null if the sender may dissolve the clusters of these topologies. The refusal does not
 * reveal the other namespace.
 */
export function refuseForeignVolumes(
  state: OrchestratorState,
  principal: Principal,
  dissolved: readonly string[],
): RequestRefusal | null {
  const clusters = dissolved.flatMap((name) =>
    state
      .part(Formations)
      .clustersOf(name)
      .map(({ formation }) => formation.cluster),
  );
  if (clusters.length === 0) return null;
  const foreign = state.volumes
    .all()
    .find(
      ({ child, owner }) =>
        clusters.includes(child) && !isAllowed(principal, 'services.write', scopeOfVolume(owner)),
    );
  if (!foreign) return null;
  const what = `${foreign.child} has a volume that ${principal.name} may not delete`;
  return { code: 'forbidden', what, details: [] };
}

/** Whether applying the spec dissolves the topology's current clusters. */
export function recreatesClusters(
  state: OrchestratorState,
  name: string,
  spec: TopologySpec,
): boolean {
  return spec.strategy.type === 'recreate' && !isEqual(state.resource(KIND, name)?.spec, spec);
}
