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

interface TopologyChange {
  readonly name: string;
  /** Undefined if the topology is deleted. */
  readonly spec?: TopologySpec | undefined;
}

/**
 * Returns null if the sender may dissolve the clusters that these changes remove. The refusal does
 * not reveal the other namespace.
 */
export function refuseForeignVolumes(
  state: OrchestratorState,
  principal: Principal,
  changes: readonly TopologyChange[],
): RequestRefusal | null {
  const clusters = changes.flatMap((change) => findDissolved(state, change));
  return refuseDissolving(state, principal, clusters);
}

/** The same for the end of a canary, which may dissolve the earlier clusters or the canaries. */
export function refuseCanaryEnd(
  state: OrchestratorState,
  principal: Principal,
  { name, type }: { readonly name: string; readonly type: 'promoteTopology' | 'revertTopology' },
): RequestRefusal | null {
  const goal = state.part(Formations).goals.get(name);
  if (!goal?.beforeCanary) return null;
  const earlier = goal.beforeCanary.clusters.map((one) => one.name);
  const canaries = goal.clusters.map((one) => one.name).filter((one) => !earlier.includes(one));
  return refuseDissolving(state, principal, type === 'promoteTopology' ? earlier : canaries);
}

function refuseDissolving(
  state: OrchestratorState,
  principal: Principal,
  clusters: readonly string[],
): RequestRefusal | null {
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

/** The current clusters that the change may dissolve. A scaled copy with a volume always stays. */
function findDissolved(state: OrchestratorState, { name, spec }: TopologyChange): string[] {
  const formations = state.part(Formations);
  if (spec && isEqual(state.resource(KIND, name)?.spec, spec)) return [];
  if (!spec || spec.strategy.type === 'recreate')
    return formations.clustersOf(name).map(({ formation }) => formation.cluster);
  return (formations.goals.get(name)?.clusters ?? [])
    .filter((one) => spec.regions[one.region]?.[one.cluster]?.leadership !== one.leadership)
    .flatMap((one) => (one.copyOf ? [] : one.name));
}
