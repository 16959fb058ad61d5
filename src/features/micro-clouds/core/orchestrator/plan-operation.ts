/** Plans an operation on a topology: which nodes it reserves for which clusters (ADR 0048). */

import { isEqual } from '../../../../core/base/equal.ts';
import { ok, type Result, refused } from '../../../../core/base/result.ts';
import { labelsOfNode } from '../../../../core/model/selector.ts';
import { summaryOf } from '../../../../core/orchestrator/children/node-labels.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { declaredChildNames } from '../../../../services/values/core/reserved-names.ts';
import { memberNamed } from '../formation.ts';
import {
  type CopiedCluster,
  isAtPath,
  listCopies,
  plannedUnits,
  scaledPathOf,
  withCopies,
} from '../kinds/scaling-policy/copies.ts';
import type { ScalingPolicySpec } from '../kinds/scaling-policy/schema.ts';
import {
  type ExistingCluster,
  type PlannedCluster,
  planTopology,
  type TopologyToPlan,
} from '../plan-topology.ts';
import type { PoolMember } from '../pool-member.ts';
import { clustersOf, type TopologySpec } from '../topology.ts';
import { type FormationView, holdersIn } from './child-formations.ts';
import type { OperationRecord } from './formation-records.ts';
import type { FormationStepOf } from './formation-steps.ts';
import { Formations, type NodeHolder } from './formations.ts';
import { whyCopyStays, whyNodesStay } from './kept-data.ts';
import { clustersMovedTo } from './moved-clusters.ts';

export interface PlanContext extends FormationView {
  /** Whether all nodes have connected to this leader, or have had enough time to do so. */
  readonly areChildrenKnown: boolean;
  /** Members that have been missing from their clusters for too long. */
  readonly lost: ReadonlySet<string>;
  /** Nodes that the same decision reserves for other topologies. */
  readonly taken?: ReadonlyMap<string, NodeHolder>;
}

type Plan = Pick<FormationStepOf<'reserve'>, 'clusters' | 'hasCanaries'>;

/** Plans the operation, or returns what is missing if it cannot get its nodes. */
export function planOperation(
  context: PlanContext,
  operation: OperationRecord,
): Result<Plan, readonly string[]> {
  const { action, before, topology } = operation;
  const plain = (clusters: readonly PlannedCluster[]) => ok({ clusters, hasCanaries: false });
  if (action === 'dissolve') return plain([]);
  if (action === 'revert') return plain(before?.beforeCanary?.clusters ?? []);
  const spec = specOf(context.state, topology);
  if (action !== 'change' || spec.strategy.type !== 'canary' || !before) {
    const planned = planWhole(context, operation);
    return planned.ok ? plain(planned.value) : planned;
  }
  const canaries = planTopology(
    {
      name: topology,
      spec: { regions: canariesOf(spec), dedicated: spec.dedicated },
      areCanaries: true,
      present: existingClusters(before.clusters),
      takenNames: namesOfOthers(context, topology),
      selectionOf: selectionIn(context.state, { action, topology }),
    },
    poolMembers(context),
  );
  return canaries.ok
    ? ok({ clusters: [...before.clusters, ...canaries.value], hasCanaries: true })
    : canaries;
}

/** Plans the whole topology from the free nodes and the nodes that it already has. */
export function planWhole(
  context: PlanContext,
  operation: Pick<OperationRecord, 'action' | 'topology'> & Partial<OperationRecord>,
): Result<readonly PlannedCluster[], readonly string[]> {
  const { lost, state, taken } = context;
  const { action, topology } = operation;
  const { strategy, ...spec } = specOf(state, topology);
  const moved = clustersMovedTo(state, taken, operation);
  const own = state.part(Formations).goals.get(topology)?.clusters ?? [];
  const holders = new Set([...own, ...moved].flatMap(({ name }) => holdersIn(context, name)));
  const copies = listCopies(spec, chooseCopyCounts(state, own, operation));
  const toPlan: TopologyToPlan = {
    name: topology,
    spec: { ...spec, regions: withCopies(spec.regions, copies) },
    holders,
    present: [...existingClusters(own), ...existingClusters(moved)],
    takenNames: namesOfOthers(context, topology),
    selectionOf: selectionIn(state, operation, copies),
    // Do not replace lost nodes while scaling, so that the other clusters stay unchanged.
    lost: action === 'scale' ? new Set() : lost,
  };
  const nodes = new Set(moved.flatMap(({ members }) => members.map(({ node }) => node)));
  const pool = poolMembers(context).map((member) =>
    nodes.has(member.name) ? { ...member, topology } : member,
  );
  const found = planTopology(toPlan, pool);
  if (!found.ok) return found;
  const isRecreated = strategy.type === 'recreate' && action !== 'replace' && action !== 'scale';
  const planned = found.value
    .map((one) => ({ ...one, copyOf: originalOf(copies, one) }))
    .map((one) => (isRecreated ? asNewCluster(state, one) : one));
  const problems = [
    ...findLostData(context, [...own, ...moved], planned),
    ...findTakenNames(context, own, planned),
    ...(isRecreated ? [] : planned.flatMap((cluster) => findRenamed(state, cluster))),
  ];
  return problems.length > 0 ? refused(problems) : ok(planned);
}

function originalOf(
  copies: readonly CopiedCluster[],
  { cluster, region }: Pick<PlannedCluster, 'cluster' | 'region'>,
): string | undefined {
  return copies.find((one) => one.region === region && one.cluster === cluster)?.copyOf;
}

/** Describes the copies and nodes that the plan must not give up (topology/keeps-data). */
function findLostData(
  context: PlanContext,
  present: readonly PlannedCluster[],
  planned: readonly PlannedCluster[],
): readonly string[] {
  return present.flatMap(({ copyOf, leadership, members, name }) => {
    const next = planned.find((cluster) => cluster.name === name);
    if (!next || next.replaces !== undefined || next.leadership !== leadership)
      return copyOf ? (whyCopyStays(context, name) ?? []) : [];
    const kept = new Set(next.members.map(({ node }) => node));
    const released = members.flatMap(({ node }) => (kept.has(node) ? [] : node));
    return whyNodesStay(context, name, released);
  });
}

/** Returns the names of the existing and planned clusters of other topologies. */
function namesOfOthers({ state, taken }: PlanContext, topology: string): string[] {
  const formations = state.part(Formations);
  const holders = [
    ...[...formations.goals].flatMap(([owner, { clusters }]) =>
      clusters.map(({ name }) => ({ topology: owner, cluster: name })),
    ),
    ...[...formations.clusters].map(([cluster, one]) => ({ topology: one.topology, cluster })),
    ...(taken?.values() ?? []),
  ];
  return holders.filter((one) => one.topology !== topology).map(({ cluster }) => cluster);
}

/**
 * Returns a function that overrides a cluster's declared node count. Operations started by the
 * leader keep the current count unless they scale that cluster, and users can change it only where
 * no ScalingPolicy controls it.
 */
function selectionIn(
  state: OrchestratorState,
  {
    action,
    scaled,
    topology,
  }: Pick<OperationRecord, 'action' | 'topology'> & Partial<OperationRecord>,
  copies: readonly CopiedCluster[] = [],
): NonNullable<TopologyToPlan['selectionOf']> {
  const policies = state.resourcesOf('ScalingPolicy').map(({ spec }) => spec as ScalingPolicySpec);
  return ({ cluster, region, spec }) => {
    if (spec.count === undefined) return null;
    const path = `${topology}/${region}/${cluster}`;
    const original = originalOf(copies, { cluster, region });
    const policy = policies.find((one) => {
      const its = scaledPathOf(one);
      if (original !== undefined) return its === original;
      return its.startsWith(`${topology}/`) && isAtPath(its, { cluster, region });
    });
    const isKept = policy?.unit === 'nodes' || action === 'replace' || action === 'scale';
    const present = isKept ? state.part(Formations).plannedAt(path)?.count : undefined;
    const isScaled = scaled?.unit === 'nodes' && scaled.path === path;
    const count = isScaled ? scaled.count : (present ?? spec.count);
    return { count, prefer: policy?.prefer ?? '' };
  };
}

/**
 * Converts the current clusters into input for the planner. Canaries are listed first, because they
 * replace the clusters that they were formed alongside. Copies are listed last, so that the
 * original is the one that moves when its region is renamed.
 */
function existingClusters(clusters: readonly PlannedCluster[]): readonly ExistingCluster[] {
  const rankOf = ({ copyOf }: PlannedCluster) => Number(copyOf !== undefined);
  const ordered = clusters.toReversed().sort((a, b) => rankOf(a) - rankOf(b));
  return ordered.map(({ cluster, members, name, region }) => {
    return { name, region, cluster, nodes: members.map(({ node }) => node) };
  });
}

/**
 * Marks a planned cluster as replacing the existing one if its members differ, because the
 * `recreate` strategy never changes a cluster in place.
 */
function asNewCluster(state: OrchestratorState, planned: PlannedCluster): PlannedCluster {
  const formations = state.part(Formations);
  const present = formations.clusters.get(planned.name)?.formation;
  const members = present?.members.map(({ isVoter: _, ...member }) => member);
  return !present || isEqual(members, planned.members)
    ? planned
    : { ...planned, replaces: present.firstNumber };
}

/**
 * Returns an error for each member that the plan would rename. A running cluster identifies its
 * nodes by name, so they cannot be renamed.
 */
function findRenamed(
  state: OrchestratorState,
  { cluster, members, name, region }: PlannedCluster,
): readonly string[] {
  const formations = state.part(Formations);
  const present = formations.clusters.get(name)?.formation;
  return members.flatMap(({ name, node }) => {
    const before = present && memberNamed(present, node);
    return !before || before.name === name
      ? []
      : [
          `${region}/${cluster}: ${node} is already called ${before.name} in this cluster, and cannot be renamed`,
        ];
  });
}

/**
 * Selects the share of the topology's clusters that become canaries, which is always at least one.
 */
function canariesOf({ regions, strategy: { share = 1 } }: TopologySpec): TopologySpec['regions'] {
  const clusters = clustersOf({ regions }).sort((a, b) =>
    `${a.region}/${a.cluster}` < `${b.region}/${b.cluster}` ? -1 : 1,
  );
  const canaries: TopologySpec['regions'] = {};
  for (const { cluster, region, spec } of clusters.slice(
    0,
    Math.ceil((clusters.length * share) / 100),
  ))
    canaries[region] = { ...canaries[region], [cluster]: spec };
  return canaries;
}

function specOf(state: OrchestratorState, topology: string): TopologySpec {
  return state.resource('Topology', topology)?.spec as TopologySpec; // parsed when it was applied
}

/**
 * The count for each path that has or gets copies. As with a node count, a user's change of the
 * topology resets it only if no policy controls it any more.
 */
function chooseCopyCounts(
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
function findTakenNames(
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

/** Lists the nodes of the pool. `taken` holds the nodes that the current decision is reserving. */
function poolMembers({
  observations,
  state,
  taken,
}: FormationView & { readonly taken?: ReadonlyMap<string, NodeHolder> | undefined }): PoolMember[] {
  return [...state.children.values()].flatMap((member) => {
    const { record } = member;
    if (!record.isFree) return [];
    const { name, publicKeyFingerprint } = record;
    const link = observations.children.get(name);
    const summary = link ? summaryOf(member, link) : null;
    const holder = taken?.get(name) ?? state.part(Formations).holderOf(name);
    return [
      {
        name,
        publicKeyFingerprint,
        position: summary?.groups[0]?.position,
        labels: summary && labelsOfNode(summary),
        cluster: holder?.cluster ?? null,
        topology: holder?.topology ?? null,
        isConnected: observations.hasSession(name),
      },
    ];
  });
}
