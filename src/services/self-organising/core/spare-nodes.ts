/**
 * Counts the nodes of a cluster that could run another copy of a self-organising service. Its ports
 * are fixed, so each node runs at most one. The count is an upper bound, because a summary lists
 * neither used ports nor the nodes that have the copies.
 */
import { includeUnavailable } from '../../../core/capacity/summaries.ts';
import { fits } from '../../../core/capacity/vectors.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { NO } from '../../../core/placement/constraints.ts';
import type { Demand } from '../../../core/placement/requirement.ts';
import type { PlacementRequest } from '../../scheduling/core/placer.ts';
import { pathOfChild, specForPlacement } from '../../values/core/child-specs.ts';

interface SpareNodesContext extends Pick<ViewContext, 'observations' | 'state'> {
  readonly demandOf: (spec: ServiceSpec) => Demand;
}

export interface SpareNodes {
  /** Including nodes that are full, offline or cordoned, which may change without the parent. */
  readonly all: number;
  /** The nodes that can start a copy now. */
  readonly available: number;
}

/**
 * Adds the clusters without a spare node to the children that are tried last for a new copy near
 * users, because each refusal keeps these users waiting for a round trip.
 */
export function addOccupiedClusters(
  context: SpareNodesContext,
  spec: ServiceSpec,
  { addition, replaces, service }: PlacementRequest,
  triedLast: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  if (!spec.selfOrganising || !addition?.near || replaces) return triedLast;
  const { state } = context;
  const occupied = [...new Set(state.instancesOf(service).map(({ child }) => child ?? ''))]
    .filter((child) => state.children.get(child)?.record.kind === 'cluster')
    .filter((child) => findSpareNodes(context, service, spec, child).all === 0)
    .map((child) => [child, 'runs the service on all suitable nodes'] as const);
  return new Map([...occupied, ...triedLast]);
}

export function findSpareNodes(
  context: SpareNodesContext,
  service: string,
  spec: ServiceSpec,
  child: string,
): SpareNodes {
  const { observations, state } = context;
  const summary = observations.children.get(child)?.summary;
  if (!summary) return { all: 0, available: 0 };
  const { constraints, need, node } = context.demandOf(
    specForPlacement(spec, pathOfChild(state, child)),
  );
  const cluster = { kind: 'cluster', name: child } as const;
  let [suitable, available] = [0, 0];
  for (const group of includeUnavailable(summary).groups) {
    if (!fits(need, group.largest)) continue;
    if (constraints.some(({ check }) => check(group, cluster) === NO)) continue;
    for (const { count, free } of group.points) {
      suitable += count;
      if (fits(need, free)) available += count;
    }
  }
  let all = node === null ? suitable : Math.min(suitable, 1);
  for (const one of state.instancesOn(child))
    if (one.service === service && one.leaving === null)
      all -= observations.reportOf(one)?.usage?.copies ?? 1;
  all = Math.max(0, all);
  return { all, available: Math.min(all, available) };
}
