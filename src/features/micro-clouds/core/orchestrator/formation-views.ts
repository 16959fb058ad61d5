/** Builds the views of formed clusters for users and for the nodes' home. */

import { namespaceOf } from '../../../../core/base/namespaces.ts';
import { add, ZERO } from '../../../../core/capacity/vectors.ts';
import { withRelativeNames } from '../../../../core/kinds/references.ts';
import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../../core/orchestrator/views/views.ts';
import type { TopologyView } from '../kinds/topology/schema.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import type { TopologySpec } from '../topology.ts';
import { withVoters } from '../voters.ts';
import {
  type FormedCluster,
  isOpen,
  type OperationRecord,
  type TopologyGoal,
} from './formation-records.ts';
import { explainWait } from './formation-waits.ts';
import { Formations } from './formations.ts';
import { whyInQueue } from './operation-queues.ts';

/** Builds the view of a topology. `record` must be a Topology resource. */
export function topologyView(record: ResourceRecord, context: ViewContext): TopologyView {
  const { createdAtMs, labels, name, spec, updatedAtMs } = record;
  const formations = context.state.part(Formations);
  const operation = formations.operationOf(name);
  const goal = formations.goals.get(name);
  const planned = goal?.clusters ?? [];
  const formed = formations.clustersOf(name);
  const unplanned = formed.filter(
    ({ formation }) => !planned.some((one) => one.name === formation.cluster),
  );
  return {
    name,
    labels,
    createdAtMs,
    updatedAtMs,
    phase: phaseOf(operation, goal),
    reason: reasonOf(operation, context),
    operation: operation?.id ?? '',
    clusters: [
      ...planned.map((one) => plannedClusterView(one, context)),
      ...unplanned.map((cluster) => formedClusterView(cluster, context)),
    ],
    ...usageOf(formed, context),
    // The cast is safe: the spec was parsed when it was applied.
    spec: withRelativeNames('Topology', spec as TopologySpec, namespaceOf(name)),
  };
}

function usageOf(
  formed: readonly FormedCluster[],
  { observations }: ViewContext,
): Pick<TopologyView, 'usage'> {
  let [total, free, nodes, loads] = [ZERO, ZERO, 0, 0];
  for (const { formation } of formed) {
    const summary = observations.children.get(formation.cluster)?.summary;
    if (!summary || !observations.hasSession(formation.cluster)) continue;
    total = add(total, summary.total);
    free = add(free, summary.free);
    nodes += summary.nodes;
    loads += summary.load * summary.nodes;
  }
  return nodes === 0 ? {} : { usage: { total, free, load: loads / nodes } };
}

function phaseOf(
  operation: OperationRecord | undefined,
  goal: TopologyGoal | undefined,
): TopologyView['phase'] {
  if (goal?.orphanedAtMs !== undefined) return 'ORPHANED';
  if (operation?.state === 'FAILED') return 'FAILED';
  if (operation?.state === 'CREATED') return goal?.beforeCanary ? 'CANARY' : 'READY';
  return operation?.action === 'dissolve' ? 'ENDING' : 'FORMING';
}

/** Why the last operation has failed, or what it waits for. */
function reasonOf(operation: OperationRecord | undefined, context: ViewContext): string {
  if (!operation || !isOpen(operation)) return operation?.reason ?? '';
  if (operation.state === 'IN_PROGRESS') return explainWait(context, operation.topology);
  return whyInQueue(context.state, operation, context.nowMs) ?? operation.postponed?.reason ?? '';
}

type ClusterView = TopologyView['clusters'][number];

function plannedClusterView(planned: PlannedCluster, context: ViewContext): ClusterView {
  const cluster = context.state.part(Formations).clusters.get(planned.name);
  if (cluster) return formedClusterView(cluster, context);
  const { members, name, region, voters } = planned;
  const nodes = withVoters(members, voters, () => false).map(({ isVoter, name, node }) => ({
    node,
    name,
    isVoter,
    problem: '',
  }));
  return { region, cluster: planned.cluster, name, state: 'reserved', nodes };
}

function formedClusterView(
  { cluster, formation, isSettled, problems, region }: FormedCluster,
  { observations }: ViewContext,
): ClusterView {
  const { cluster: name, members } = formation;
  const missing = observations.children.get(name)?.features.formation?.missing ?? [];
  return {
    region,
    cluster,
    name,
    state: members.length === 0 ? 'ending' : isSettled ? 'ready' : 'forming',
    nodes: members.map(({ isVoter, name, node }) => ({
      node,
      name,
      isVoter,
      problem:
        problems.find((problem) => problem.node === node)?.reason ??
        (missing.includes(node) ? 'is not connected' : ''),
    })),
  };
}
