/**
 * Counts the nodes of a cluster that could run another copy of a self-organising service. Its ports
 * are fixed, so each node runs at most one. The count is an upper bound, because a summary lists
 * neither used ports nor the nodes that have the copies.
 */
import { includeUnavailable } from '../../../core/capacity/summaries.ts';
import { fits } from '../../../core/capacity/vectors.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import { NO } from '../../../core/placement/constraints.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { pathOfChild, specForPlacement } from '../../values/core/child-specs.ts';

export interface SpareNodes {
  /** Including nodes that are full, offline or cordoned, which may change without the parent. */
  readonly all: number;
  /** The nodes that can start a copy now. */
  readonly available: number;
}

export function findSpareNodes(
  { context, service, spec }: ServicePlan,
  { child }: InstanceRecord,
): SpareNodes {
  const { observations, state } = context;
  const summary = observations.children.get(child ?? '')?.summary;
  if (child === null || !summary) return { all: 0, available: 0 };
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
    if (one.service === service.key && one.leaving === null)
      all -= observations.reportOf(one)?.usage?.copies ?? 1;
  all = Math.max(0, all);
  return { all, available: Math.min(all, available) };
}
