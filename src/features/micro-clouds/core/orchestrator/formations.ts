/**
 * The part of the replicated state with formed clusters, topologies and operations (ADR 0048).
 * Records are replaced as a whole, so that the index of nodes stays true.
 *
 *  - formation/one-per-node: A node is a member of at most one formation, and of at most one
 *    topology.
 */

import { assert, must } from '../../../../core/base/assert.ts';
import type { StatePart } from '../../../../core/orchestrator/state/state.ts';
import type { Formation } from '../formation.ts';
import { plannedUnits } from '../kinds/scaling-policy/copies.ts';
import { formationLimits } from '../limits.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import {
  type FormedCluster,
  isOpen,
  type OperationRecord,
  type ScaledCluster,
  type TopologyGoal,
} from './formation-records.ts';

interface StoredFormations {
  readonly nextNumber: number;
  readonly own: Formation | null;
  readonly clusters: readonly FormedCluster[];
  readonly goals: readonly (readonly [string, TopologyGoal])[];
  readonly operations: readonly OperationRecord[];
  readonly buckets: readonly (readonly [string, TokenCount])[];
}

/**
 * A queue's token count: how many operations could start at a given time. Each operation takes one
 * token.
 */
export interface TokenCount {
  readonly tokens: number;
  readonly atMs: number;
}

export interface NodeHolder {
  readonly topology: string;
  /** The cluster's name as a child of this orchestrator. */
  readonly cluster: string;
}

interface NodeIndex {
  /** The cluster of each member node, keyed by the node's name. */
  readonly clusters: ReadonlyMap<string, FormedCluster>;
  /** For nodes in no cluster, the last cluster that they left, if it still exists. */
  readonly former: ReadonlyMap<string, FormedCluster>;
  readonly holders: ReadonlyMap<string, NodeHolder>;
}

export class Formations implements StatePart {
  /** The number of the next formation or operation. */
  nextNumber = 1;
  /** This orchestrator's own formation, if it is itself a formed cluster. */
  own: Formation | null = null;
  /** The formed clusters, keyed by their names as children. */
  readonly #clusters = new Map<string, FormedCluster>();
  /** The desired clusters of each topology, keyed by the topology's name. */
  readonly #goals = new Map<string, TopologyGoal>();
  /** The operations, keyed by id, oldest first. */
  readonly #operations = new Map<string, OperationRecord>();
  /** The token bucket of each queue, keyed by the queue's name. */
  readonly buckets = new Map<string, TokenCount>();
  #index: NodeIndex | null = null;

  get clusters(): ReadonlyMap<string, FormedCluster> {
    return this.#clusters;
  }

  get goals(): ReadonlyMap<string, TopologyGoal> {
    return this.#goals;
  }

  get operations(): ReadonlyMap<string, OperationRecord> {
    return this.#operations;
  }

  takeNumber(): number {
    return this.nextNumber++;
  }

  /**
   * Moves towards a number that a cluster has seen, which is ahead after a restore of the home. All
   * topologies share the counter, so a stolen cluster must not be able to exhaust it.
   */
  catchUpWith(seenNumber: number): void {
    const gap = Math.max(0, seenNumber + 1 - this.nextNumber);
    this.nextNumber += Math.min(gap, formationLimits.formationNumberJump);
  }

  clustersOf(topology: string): FormedCluster[] {
    return [...this.#clusters.values()].filter((cluster) => cluster.topology === topology);
  }

  /** The cluster to which a node of the pool belongs. */
  clusterOf(node: string): FormedCluster | undefined {
    return this.#nodes.clusters.get(node);
  }

  /** The formation to send to a pool node, or null if the node belongs to no cluster. */
  formationOf(node: string): Formation | null {
    const { clusters, former } = this.#nodes;
    return (clusters.get(node) ?? former.get(node))?.formation ?? null;
  }

  /** The topology and the cluster for which a node is reserved, or to which it belongs. */
  holderOf(node: string): NodeHolder | null {
    return this.#nodes.holders.get(node) ?? null;
  }

  putCluster(cluster: FormedCluster): void {
    this.#clusters.set(cluster.formation.cluster, cluster);
    this.#index = null;
  }

  removeCluster(name: string): void {
    this.#clusters.delete(name);
    this.#index = null;
  }

  putGoal(topology: string, goal: TopologyGoal): void {
    this.#goals.set(topology, goal);
    this.#index = null;
  }

  removeGoal(topology: string): void {
    this.#goals.delete(topology);
    this.#index = null;
  }

  /**
   * Returns the planned cluster at `path`, which has the same format as in a ScalingPolicy. A
   * canary takes precedence over the cluster that it may replace.
   */
  plannedAt(path: string): PlannedCluster | undefined {
    const [topology = '', region, cluster] = path.split('/');
    return this.#goals
      .get(topology)
      ?.clusters.findLast((one) => one.region === region && one.cluster === cluster);
  }

  /** The planned clusters of the original at `path`, and of each of its copies. */
  unitsAt(path: string): PlannedCluster[][] {
    const [topology = ''] = path.split('/');
    return plannedUnits(this.#goals.get(topology)?.clusters ?? [], path);
  }

  /** The count that a ScalingPolicy controls, or undefined if there is nothing to scale. */
  countAt({ path, unit }: Omit<ScaledCluster, 'count'>): number | undefined {
    return unit === 'nodes' ? this.plannedAt(path)?.count : this.unitsAt(path).length || undefined;
  }

  operationOf(topology: string): OperationRecord | undefined {
    return this.#operations.get(this.#goals.get(topology)?.operation ?? '');
  }

  /** Adds or updates the operation. A topology's latest operation is never pruned. */
  putOperation(operation: OperationRecord): void {
    if (this.#operations.get(operation.id)?.state !== operation.state) this.#index = null;
    this.#operations.set(operation.id, operation);
    if (this.#operations.size <= formationLimits.operations) return;
    const last = new Set([...this.#goals.values()].map((goal) => goal.operation));
    for (const id of this.#operations.keys()) {
      if (this.#operations.size <= formationLimits.operations) return;
      if (id !== operation.id && !last.has(id)) this.#operations.delete(id);
    }
  }

  /** Returns the ids of the old operations that have ended, except each topology's latest one. */
  endedOperations(isOld: (endedAtMs: number) => boolean): readonly string[] {
    const last = new Set([...this.#goals.values()].map((goal) => goal.operation));
    return [...this.#operations.values()].flatMap(({ endedAtMs, id }) =>
      endedAtMs !== null && isOld(endedAtMs) && !last.has(id) ? [id] : [],
    );
  }

  removeOperation(id: string): void {
    this.#operations.delete(id);
  }

  /**
   * The index of nodes, built lazily. A topology also holds its previous nodes until its operation
   * succeeds, because a rollback would need them.
   */
  get #nodes(): NodeIndex {
    if (this.#index) return this.#index;
    const clusters = new Map<string, FormedCluster>();
    const former = new Map<string, FormedCluster>();
    const holders = new Map<string, NodeHolder>();
    const hold = (node: string, holder: NodeHolder) => {
      if (!holders.has(node)) holders.set(node, holder);
    };
    for (const cluster of this.#clusters.values()) {
      const { formation, topology } = cluster;
      for (const node of cluster.former) former.set(node, cluster);
      for (const { node } of formation.members) {
        clusters.set(node, cluster);
        hold(node, { topology, cluster: formation.cluster });
      }
    }
    // All plans come first, because a cluster may move to another topology of the same request.
    for (const [topology, goal] of this.#goals)
      for (const { members, name } of goal.clusters)
        for (const { node } of members) hold(node, { topology, cluster: name });
    for (const [topology, goal] of this.#goals) {
      const operation = this.#operations.get(goal.operation);
      const before = operation && isOpen(operation) ? (operation.before?.clusters ?? []) : [];
      for (const { members, name } of before)
        for (const { node } of members) hold(node, { topology, cluster: name });
    }
    this.#index = { clusters, former, holders };
    return this.#index;
  }

  assert(): void {
    assertFormations(this);
  }

  toJSON(): StoredFormations {
    return {
      nextNumber: this.nextNumber,
      own: this.own,
      clusters: [...this.#clusters.values()],
      goals: [...this.#goals],
      operations: [...this.#operations.values()],
      buckets: [...this.buckets],
    };
  }

  restore(stored: StoredFormations = new Formations().toJSON()): void {
    this.nextNumber = stored.nextNumber;
    this.own = stored.own;
    this.#index = null;
    for (const map of [this.#clusters, this.#goals, this.#operations, this.buckets]) map.clear();
    for (const cluster of stored.clusters) this.putCluster(cluster);
    for (const [topology, goal] of stored.goals) this.putGoal(topology, goal);
    for (const operation of stored.operations) this.putOperation(operation);
    for (const [queue, count] of stored.buckets) this.buckets.set(queue, count);
  }
}

/** Checks formation/one-per-node, for simulation and tests. */
export function assertFormations(formations: Formations): void {
  const holders = new Map<string, NodeHolder>();
  const hold = (node: string, holder: NodeHolder, isSame: (other: NodeHolder) => boolean) => {
    const other = holders.get(node) ?? holder;
    assert(
      isSame(other),
      `formation/one-per-node: ${node} is in ${other.cluster} and ${holder.cluster}`,
    );
    holders.set(node, other);
  };
  for (const { formation, topology } of formations.clusters.values())
    for (const { node } of formation.members)
      hold(node, { topology, cluster: formation.cluster }, ({ cluster }) => {
        return cluster === formation.cluster;
      });
  for (const [topology, goal] of formations.goals) {
    must(formations.operations.get(goal.operation), `operation ${goal.operation}`);
    const members = goal.clusters.flatMap((cluster) => cluster.members.map(({ node }) => node));
    assert(
      new Set(members).size === members.length,
      `formation/one-per-node: ${topology} plans a node twice`,
    );
    for (const { members, name } of goal.clusters)
      for (const { node } of members)
        hold(node, { topology, cluster: name }, (other) => other.topology === topology);
  }
}
