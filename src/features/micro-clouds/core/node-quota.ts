/**
 * Checks the `nodes` quota, which limits how many free nodes the topologies of a namespace take.
 */

import { namespaceOf } from '../../../core/base/namespaces.ts';
import { NO_USE } from '../../../core/capacity/quota-use.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { checkGrowths } from '../../../core/quotas/check-growth.ts';
import { resourcesIn } from '../../../core/quotas/namespace-use.ts';
import { scaledPathOf } from './kinds/scaling-policy/copies.ts';
import type { ScalingPolicySpec, ScalingUnit } from './kinds/scaling-policy/schema.ts';
import { isOpen } from './orchestrator/formation-records.ts';
import { Formations } from './orchestrator/formations.ts';
import { clustersOf, type TopologySpec } from './topology.ts';

export function checkNodeQuota(
  state: OrchestratorState,
  changed: readonly { readonly kind: string; readonly name: string; readonly spec: unknown }[],
): RequestRefusal | null {
  return checkGrowths(
    state,
    changed.map(({ name }) => namespaceOf(name)),
    (namespace) => {
      const own = changed.filter(({ name }) => namespaceOf(name) === namespace);
      return { ...NO_USE, nodes: countNodes(state, namespace, own) - countNodes(state, namespace) };
    },
  );
}

type NamedSpec = Pick<ResourceRecord, 'kind' | 'name' | 'spec'>;

/**
 * Counts the nodes of the namespace's topologies, as if the topologies and policies in `changed`
 * were applied.
 */
export function countNodes(
  state: OrchestratorState,
  namespace: string,
  changed: readonly NamedSpec[] = [],
): number {
  const formations = state.part(Formations);
  const specsOf = <Spec>(kind: string) => {
    const all = [...resourcesIn(state, kind, namespace), ...changed];
    return new Map(all.flatMap((one) => (one.kind === kind ? [[one.name, one.spec as Spec]] : [])));
  };
  const policies = [...specsOf<ScalingPolicySpec>('ScalingPolicy').values()];
  const maxOf = (path: string, unit: ScalingUnit) =>
    Math.max(
      0,
      ...policies.flatMap((one) =>
        one.unit === unit && scaledPathOf(one) === path ? one.max : [],
      ),
    );
  const countCopies = (path: string, unit: ScalingUnit) =>
    Math.max(1, maxOf(path, unit), formations.unitsAt(path).length) - 1;
  const countDeclared = (topology: string, declared: TopologySpec) =>
    clustersOf(declared).reduce((sum, { cluster, region, spec }) => {
      const path = `${topology}/${region}/${cluster}`;
      const { count: present = 0 } = formations.plannedAt(path) ?? {};
      const selected =
        spec.count === undefined ? 0 : Math.max(spec.count, present, maxOf(path, 'nodes'));
      const copies =
        countCopies(path, 'clusters') + countCopies(`${topology}/${region}`, 'regions');
      return sum + Object.keys(spec.nodes).length + selected + copies * (spec.count ?? 0);
    }, 0);
  let nodes = 0;
  for (const [name, spec] of specsOf<TopologySpec>('Topology')) {
    // Count the previous spec if it needs more nodes, because a failed or reverted change returns
    // to it.
    const operation = formations.operationOf(name);
    const before =
      operation && isOpen(operation) ? operation.before : formations.goals.get(name)?.beforeCanary;
    const specs = before ? [spec, before.resource.spec as TopologySpec] : [spec];
    nodes += Math.max(...specs.map((one) => countDeclared(name, one)));
  }
  return nodes;
}
