/**
 * A formed cluster gets the values and secrets of its name without a join token, so a topology must
 * not be a way to take the name of a declared site (values/names-need-tokens).
 */
import { isAllowed, type Principal } from '../../../../core/access/principal.ts';
import { namespaceOf } from '../../../../core/base/namespaces.ts';
import type { RequestRefusal } from '../../../../core/model/requests.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { listNamesReservedFrom } from '../../../../services/values/core/reserved-names.ts';
import { mayNameCluster } from '../plan-topology.ts';
import type { TopologySpec } from '../topology.ts';

/** Returns null if the topology adds no such cluster, or if the sender may declare Sites. */
export function refuseDeclaredNames(
  state: OrchestratorState,
  principal: Principal,
  name: string,
  spec: TopologySpec,
): RequestRefusal | null {
  if (isAllowed(principal, 'system.write')) return null;
  // The cast is safe, because the spec was parsed when it was applied.
  const current = state.resource('Topology', name)?.spec as TopologySpec | undefined;
  const site = listNamesReservedFrom(state, namespaceOf(name)).find(
    (one) => mayNameCluster(name, spec, one) && !(current && mayNameCluster(name, current, one)),
  );
  if (site === undefined) return null;
  const what = `${name} could form a cluster with the reserved site name ${site}, which needs the permission system.write; choose another name`;
  return { code: 'forbidden', what, details: [] };
}
