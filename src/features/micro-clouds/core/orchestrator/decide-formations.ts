/**
 * Compares the clusters of each topology with what nodes and clusters report, and decides the next
 * steps (ADR 0048). It changes nothing. There is no script of steps: a new leader decides from the
 * same state and the same reports.
 *
 *  - formation/idempotent-decisions: Deciding again on the result of all steps decides nothing.
 */

import { must } from '../../../../core/base/assert.ts';
import { backOffMs } from '../../../../core/base/back-off.ts';
import type { ClockHistory } from '../../../../core/base/clock-history.ts';
import { isEqual } from '../../../../core/base/equal.ts';
import { reportedReason } from '../../../../core/model/messages/messages.ts';
import {
  type Formation,
  type FormationMember,
  type FormationReport,
  memberNamed,
} from '../formation.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import type { TopologySpec } from '../topology.ts';
import { withVoters } from '../voters.ts';
import { hasWork, holdersIn, holdsVolumes, reportOfCluster } from './child-formations.ts';
import type { FormationProgress } from './formation-progress.ts';
import { type FormedCluster, isOpen, type OperationRecord } from './formation-records.ts';
import type { FormationStep } from './formation-steps.ts';
import { explainWait } from './formation-waits.ts';
import { Formations, type NodeHolder } from './formations.ts';
import { hasClosed, isDataUnknown, isGivenUp, whyNotDissolved } from './kept-data.ts';
import { operationLimitsOf, RETRY_BACK_OFF_MAX_MS, whyInQueue } from './operation-queues.ts';
import { type PlanContext, planOperation, planWhole } from './plan-operation.ts';

/** How long a cluster's members have to complete each step. */
const PART_MS = 30_000;
/**
 * The total number of attempts. After a timeout, the members are notified again or another member
 * founds the cluster.
 */
const ATTEMPTS_MAX = 3;
/** Without an operation, attempts are unlimited and the back-off grows up to this value. */
const PAUSE_MAX_MS = 600_000;
/**
 * How long to wait for the nodes of a dissolved cluster to return home. Late nodes return on their
 * own.
 */
const RETURN_MS = 30_000;
/**
 * If some nodes have still not returned home this long after the last step, the cluster is founded
 * without them.
 */
const GATHER_MS = 5_000;
/**
 * An operation fails after this time without progress. Only a topology that is being deleted may
 * wait longer.
 */
const STALLED_MS = 300_000;

export interface FormationContext extends PlanContext {
  readonly clock: Pick<ClockHistory, 'ageOf'>;
  readonly nowMs: number;
  /** When this leader began to observe nodes and clusters. */
  readonly observingSinceMs: number;
  readonly progress: Pick<FormationProgress, 'lastChangeMs'>;
}

export function decideFormations(context: FormationContext): readonly FormationStep[] {
  const formations = context.state.part(Formations);
  const steps: FormationStep[] = [];
  const pending: OperationRecord[] = [];
  for (const topology of formations.goals.keys()) {
    const operation = formations.operationOf(topology);
    if (operation?.state === 'PENDING') pending.push(operation);
    else steps.push(...new TopologySteps(context, topology, operation).decide());
  }
  return [...completeTogether(formations, steps), ...beginOperations(context, pending)];
}

/**
 * Decides which topology operations start now. Operations that were requested together either all
 * get their nodes, or none of them starts (formation/reserve-all-or-none). `pending` holds the
 * operations that have not started. They are planned one at a time, so that each plan knows which
 * nodes are free.
 */
function beginOperations(
  context: PlanContext & { readonly nowMs: number },
  pending: readonly OperationRecord[],
): readonly FormationStep[] {
  for (const operation of pending) {
    const group = pending.filter(
      ({ id }) => id === operation.id || operation.together.includes(id),
    );
    if (whyInQueue(context.state, operation, context.nowMs) !== null) continue;
    const steps = planTogether(context, group);
    if (steps.length > 0) return steps;
  }
  return [];
}

function planTogether(
  context: PlanContext,
  group: readonly OperationRecord[],
): readonly FormationStep[] {
  const steps: FormationStep[] = [];
  let taken = context.taken ?? new Map<string, NodeHolder>();
  for (const operation of group) {
    const planned = planOperation({ ...context, taken }, operation);
    // Give up only once all children are known, because the missing nodes may still connect.
    if (!planned.ok)
      return context.areChildrenKnown
        ? giveUp(context, group, reportedReason(planned.error.join('; ')))
        : [];
    steps.push({ do: 'reserve', operation: operation.id, ...planned.value });
    const nodes = planned.value.clusters.flatMap((cluster) => nodesOf(context, cluster));
    const { topology } = operation;
    taken = new Map([
      ...taken,
      ...nodes.map(({ cluster, node }) => [node, { topology, cluster }] as const),
    ]);
  }
  return steps;
}

/**
 * Returns the nodes that a planned cluster occupies: its planned members, plus its current ones
 * until it releases them.
 */
function nodesOf({ state }: PlanContext, { members, name: cluster }: PlannedCluster) {
  const present = state.part(Formations).clusters.get(cluster)?.formation.members ?? [];
  return [...present, ...members].map(({ node }) => ({ cluster, node }));
}

/** Fails the operation, or postpones it if its queue allows a retry. */
function giveUp(
  { state }: PlanContext,
  group: readonly OperationRecord[],
  reason: string,
): readonly FormationStep[] {
  return group.map(({ id, postponed, queue }) => {
    const { delay, first, limit } = operationLimitsOf(state, queue).retry;
    const times = postponed?.times ?? 0;
    if (times >= limit) return { do: 'failOperation', operation: id, reason };
    const pauseMs =
      delay === 'linear'
        ? Math.min(first * (times + 1), RETRY_BACK_OFF_MAX_MS)
        : backOffMs(times, first, RETRY_BACK_OFF_MAX_MS);
    return { do: 'postponeOperation', operation: id, reason, pauseMs };
  });
}

/**
 * Holds back the completion of an operation until all operations that were requested with it can
 * complete too.
 */
function completeTogether(
  { operations }: Formations,
  steps: readonly FormationStep[],
): readonly FormationStep[] {
  const complete = new Set(
    steps.flatMap((step) => (step.do === 'completeOperation' ? step.operation : [])),
  );
  return steps.filter(
    (step) =>
      step.do !== 'completeOperation' ||
      operations.get(step.operation)?.together.every((id) => {
        const other = operations.get(id);
        return complete.has(id) || !other || !isOpen(other);
      }),
  );
}

class TopologySteps {
  readonly #context: FormationContext;
  readonly #topology: string;
  readonly #clusters: readonly FormedCluster[];
  readonly #goal: ReadonlyMap<string, PlannedCluster>;
  /** The topology's open operation, or null if the topology only needs to be maintained. */
  readonly #operation: OperationRecord | null;
  readonly #steps: FormationStep[] = [];

  constructor(context: FormationContext, topology: string, last: OperationRecord | undefined) {
    const formations = context.state.part(Formations);
    this.#context = context;
    this.#topology = topology;
    this.#clusters = formations.clustersOf(topology);
    const planned = formations.goals.get(topology)?.clusters ?? [];
    this.#goal = new Map(planned.map((cluster) => [cluster.name, cluster]));
    this.#operation = last && isOpen(last) ? last : null;
  }

  decide(): readonly FormationStep[] {
    const operation = this.#operation;
    if (operation && this.#hasFailed(operation)) {
      const reason = explainWait(this.#context, this.#topology);
      return [{ do: 'failOperation', operation: operation.id, reason }];
    }
    for (const cluster of this.#clusters) this.#follow(cluster);
    this.#shrink();
    this.#foundMissing();
    if (this.#steps.length > 0) return this.#steps;
    if (!operation) return this.#replaceLost();
    return this.#isComplete() ? [{ do: 'completeOperation', operation: operation.id }] : [];
  }

  #hasFailed({ action }: OperationRecord): boolean {
    return (
      (action !== 'dissolve' && this.#isQuietFor(STALLED_MS)) ||
      this.#clusters.some((cluster) => cluster.attempts >= ATTEMPTS_MAX && this.#isOverdue(cluster))
    );
  }

  /** Whether the operation has made no progress for this long. Always true without an operation. */
  #isQuietFor(ms: number): boolean {
    const operation = this.#operation;
    return !operation || this.#hasPassed(ms, operation.steps.at(-1)?.atMs ?? operation.createdAtMs);
  }

  /**
   * Decides the next step that brings a cluster towards its target. Removing nodes is left to
   * `#shrink`.
   */
  #follow(cluster: FormedCluster): void {
    const { changedAtMs, formation, former } = cluster;
    const { cluster: name, members, number } = formation;
    const target = this.#targetOf(cluster);
    if (members.length === 0) {
      const areBack = former.every((node) => this.#isBack(node));
      if (areBack || this.#hasPassed(RETURN_MS, changedAtMs))
        this.#steps.push({ do: 'forgetCluster', cluster: name, number });
    } else if (!target) this.#end(cluster);
    else if (isAsPlanned(formation, target)) this.#settle(cluster, target);
    else if (!losesNodes(cluster, target)) this.#change(cluster, target);
  }

  /** Returns what the cluster should become, or null if it must be dissolved. */
  #targetOf({ formation }: FormedCluster): Target | null {
    const planned = this.#goal.get(formation.cluster);
    if (!planned || !canBecome(formation, planned)) return null;
    const present = new Map(formation.members.map((member) => [member.node, member]));
    const members = planned.members.filter(
      ({ node }) => present.has(node) || this.#isAvailable(node),
    );
    // topology/keeps-data: a node may have got a volume since the plan, or before a rollback.
    const holders = holdersIn(this.#context, formation.cluster);
    for (const { isVoter: _, ...member } of formation.members) {
      if (!holders.includes(member.node)) continue;
      if (members.some(({ node }) => node === member.node)) continue;
      const namesake = members.findIndex(({ name }) => name === member.name);
      members[namesake < 0 ? members.length : namesake] = member;
    }
    const votes = (node: string) => present.get(node)?.isVoter ?? false;
    return members.length === 0
      ? null
      : { planned, members: withVoters(members, planned.voters, votes) };
  }

  /**
   * Dissolves a cluster. It first waits for the home's workloads to drain from it, unless all
   * clusters change at once.
   */
  #end({ formation }: FormedCluster): void {
    const context = this.#context;
    const { cluster } = formation;
    const child = context.state.children.get(cluster);
    const isAtOnce = this.#operation?.stopsWork || !this.#isRolling;
    if (whyNotDissolved(context, this.#topology, cluster) !== null)
      this.#setClosed(formation, undefined);
    else if (child && !child.draining) this.#steps.push({ do: 'drainCluster', cluster });
    else if (!isAtOnce && hasWork(context, cluster)) return;
    else if (isGivenUp(context, this.#topology, cluster) || hasClosed(context, formation, 'all'))
      this.#steps.push({ do: 'endCluster', cluster });
    else this.#setClosed(formation, 'all');
  }

  /** Closes exactly these members to new data, once the cluster is online. */
  #setClosed(formation: Formation, closed: Formation['closed']): void {
    const { cluster, number } = formation;
    const report = reportOfCluster(this.#context, cluster);
    if (!report) return;
    // After a restore of the home, the cluster would ignore the number that it was sent.
    if (!isEqual(formation.closed, closed) || (closed && report.number > number))
      this.#steps.push({ do: 'setClosed', cluster, closed, seenNumber: report.number });
  }

  /** A new cluster stays closed for as long as its operation may have to found it again. */
  #mayOpen(cluster: FormedCluster, report: FormationReport): boolean {
    if (!cluster.wasNeverOpen || !this.#operation) return true;
    return isDone(cluster, report) || holdsVolumes(this.#context, cluster.formation.cluster);
  }

  /**
   * Waits for the members of a cluster to assume their roles, and retries if they take too long.
   */
  #settle(cluster: FormedCluster, target: Target): void {
    const { formation, isSettled } = cluster;
    const { cluster: name, number } = formation;
    const report = reportOfCluster(this.#context, name);
    // A higher number in the report means that this home was restored from a backup, so issue the
    // formation again with a new number.
    if (report && report.number > number) this.#change(cluster, target);
    else if (report && formation.closed && this.#mayOpen(cluster, report))
      this.#setClosed(formation, undefined);
    else if (isSettled) return;
    else if (isDone(cluster, report)) this.#steps.push({ do: 'settle', cluster: name, number });
    else if (this.#isOverdue(cluster)) this.#tryAgain(cluster, target);
  }

  #isOverdue(cluster: FormedCluster): boolean {
    const { attempts, changedAtMs, formation, isSettled, problems } = cluster;
    const target = this.#targetOf(cluster);
    if (isSettled || !isAsPlanned(formation, target)) return false;
    if (isDone(cluster, reportOfCluster(this.#context, formation.cluster))) return false;
    const pauseMs = this.#operation ? PART_MS : backOffMs(attempts, PART_MS, PAUSE_MAX_MS);
    const lastChangeMs = this.#context.progress.lastChangeMs(formation.cluster);
    return (
      (this.#operation && problems.length > 0) ||
      (this.#hasPassed(pauseMs, changedAtMs) && this.#hasPassed(pauseMs, lastChangeMs))
    );
  }

  /**
   * Retries after a timeout. A cluster that was never open to data may be refounded by another
   * member, and otherwise the members are sent their roles again.
   */
  #tryAgain(cluster: FormedCluster, target: Target): void {
    const { attempts, formation, wasNeverOpen } = cluster;
    const { members } = formation;
    const isAlive = reportOfCluster(this.#context, formation.cluster) !== null;
    // Without an operation, the cluster is refounded only if it is not connected, so that a partly
    // working one keeps running.
    const isReplaceable = wasNeverOpen && !holdsVolumes(this.#context, formation.cluster);
    if (isReplaceable && (this.#operation || !isAlive)) this.#found(target, attempts);
    else if (this.#operation || members.some(({ node }) => this.#isAtHome(node)))
      this.#change(cluster, target);
  }

  /** Founds the cluster, choosing a different founder for each attempt and trying voters first. */
  #found({ members, planned }: Target, attempts: number): void {
    const byVote = members.toSorted((a, b) => Number(b.isVoter) - Number(a.isVoter));
    const founder = must(byVote[attempts % byVote.length], 'a member').node;
    const { members: _, voters, ...cluster } = planned;
    this.#steps.push({
      do: 'found',
      topology: this.#topology,
      cluster,
      founder,
      members: withVoters(members, voters, (node) => node === founder),
    });
  }

  #change({ formation }: FormedCluster, { members, planned }: Target): void {
    const report = reportOfCluster(this.#context, formation.cluster);
    const { members: _, voters: __, ...cluster } = planned;
    const seenNumber = Math.max(formation.number, report?.number ?? 0);
    this.#steps.push({ do: 'changeMembers', cluster, members, url: report?.url, seenNumber });
  }

  /** Removes surplus nodes from clusters, one cluster at a time unless all change at once. */
  #shrink(): void {
    const isBusy = (cluster: FormedCluster) =>
      !cluster.isSettled &&
      isAsPlanned(cluster.formation, this.#targetOf(cluster)) &&
      !this.#hasPassed(PART_MS, cluster.changedAtMs);
    for (const cluster of this.#clusters) {
      const target = this.#targetOf(cluster);
      if (!target || !losesNodes(cluster, target)) continue;
      if (isDataUnknown(this.#context, cluster.formation.cluster)) continue;
      if (this.#isRolling && (this.#steps.length > 0 || this.#clusters.some(isBusy))) return;
      const released = releasedNodes(cluster, target);
      if (hasClosed(this.#context, cluster.formation, released)) this.#change(cluster, target);
      else this.#setClosed(cluster.formation, released);
    }
  }

  /**
   * Founds the planned clusters that do not exist yet. Nodes that return home late join afterwards.
   */
  #foundMissing(): void {
    for (const [name, planned] of this.#goal) {
      if (this.#context.state.part(Formations).clusters.has(name)) continue;
      const members = planned.members.filter(({ node }) => this.#isAvailable(node));
      const areAllHere = members.length === planned.members.length;
      if (members.length === 0 || !(areAllHere || this.#isQuietFor(GATHER_MS))) continue;
      this.#found({ planned, members: withVoters(members, planned.voters, () => false) }, 0);
    }
  }

  /**
   * Replaces lost members only if other nodes are available. A node that rejoins with a new key
   * counts as a different node.
   */
  #replaceLost(): readonly FormationStep[] {
    const { state } = this.#context;
    const topology = this.#topology;
    const { beforeCanary, orphanedAtMs } = state.part(Formations).goals.get(topology) ?? {};
    if (beforeCanary || orphanedAtMs !== undefined || this.#hasJustFailedToReplace) return [];
    const gone = [...this.#goal.values()].flatMap((cluster) => this.#goneFrom(cluster));
    if (gone.length === 0) return [];
    const planned = planWhole(this.#context, { action: 'replace', topology });
    if (!planned.ok) return [];
    const kept = new Set(
      planned.value.flatMap(({ members }) => members.map((member) => member.publicKeyFingerprint)),
    );
    const nodes = gone.flatMap(({ node, publicKeyFingerprint: key }) =>
      kept.has(key) ? [] : node,
    );
    return nodes.length > 0 ? [{ do: 'replaceNodes', topology, nodes }] : [];
  }

  /**
   * Whether a replacement failed recently. Retrying immediately would pick the same node and fail
   * again.
   */
  get #hasJustFailedToReplace(): boolean {
    const last = this.#context.state.part(Formations).operationOf(this.#topology);
    const hasFailed = last?.action === 'replace' && last.state === 'FAILED';
    return hasFailed && !this.#hasPassed(PAUSE_MAX_MS, last.endedAtMs ?? last.createdAtMs);
  }

  /** Members that are lost, or that the home has removed. */
  #goneFrom({ members, name }: PlannedCluster): PlannedCluster['members'] {
    const { lost, state } = this.#context;
    const isConnected = reportOfCluster(this.#context, name) !== null;
    return members.filter(({ node, publicKeyFingerprint }) => {
      const record = state.children.get(node)?.record;
      const isRemoved = record?.publicKeyFingerprint !== publicKeyFingerprint;
      return lost.has(node) || (isRemoved && isConnected);
    });
  }

  #isComplete(): boolean {
    const { clusters } = this.#context.state.part(Formations);
    return (
      this.#clusters.every(({ isSettled }) => isSettled) &&
      [...this.#goal.values()].every(({ members, name }) => {
        const cluster = clusters.get(name);
        if (!cluster || !isAsPlanned(cluster.formation, this.#targetOf(cluster))) return false;
        return members.every(({ node }) => memberNamed(cluster.formation, node));
      }) &&
      this.#clusters.length === this.#goal.size
    );
  }

  get #isRolling(): boolean {
    const spec = this.#context.state.resource('Topology', this.#topology)?.spec as
      | TopologySpec
      | undefined;
    return spec?.strategy.type !== 'recreate' || this.#operation?.action !== 'change';
  }

  #isAtHome(node: string): boolean {
    return this.#context.observations.hasSession(node);
  }

  #isAvailable(node: string): boolean {
    return this.#isAtHome(node) && !this.#context.state.part(Formations).clusterOf(node);
  }

  /**
   * Whether the node has returned home. A node that now belongs to another cluster must have done
   * so before it joined.
   */
  #isBack(node: string): boolean {
    return (
      this.#isAtHome(node) || this.#context.state.part(Formations).clusterOf(node) !== undefined
    );
  }

  /**
   * Whether `ms` have passed since `sinceMs`, counting only the time during which this leader could
   * observe nodes.
   */
  #hasPassed(ms: number, sinceMs: number): boolean {
    const { clock, nowMs, observingSinceMs } = this.#context;
    return Math.min(clock.ageOf(sinceMs), nowMs - observingSinceMs) > ms;
  }
}

/** The members and settings that a cluster should have, given the nodes that are available now. */
interface Target {
  readonly planned: PlannedCluster;
  readonly members: readonly FormationMember[];
}

/**
 * Whether the existing cluster can be changed in place to match the plan. Its leadership mode and
 * the names of its nodes cannot change.
 */
function canBecome(formation: Formation, planned: PlannedCluster): boolean {
  return (
    planned.replaces !== formation.firstNumber &&
    planned.leadership === formation.leadership &&
    planned.members.every(({ name, node }) => {
      return (memberNamed(formation, node)?.name ?? name) === name;
    })
  );
}

function isAsPlanned(
  { dedicatedTo, members, retention }: Formation,
  target: Target | null,
): target is Target {
  return (
    target?.planned.retention === retention &&
    target?.planned.dedicatedTo === dedicatedTo &&
    isEqual(target?.members, members)
  );
}

function releasedNodes({ formation }: FormedCluster, { members }: Target): string[] {
  const nodes = formation.members.map(({ node }) => node);
  return nodes.filter((node) => !members.some((member) => member.node === node));
}

function losesNodes(cluster: FormedCluster, target: Target): boolean {
  return releasedNodes(cluster, target).length > 0;
}

function isDone({ formation }: FormedCluster, report: FormationReport | null): boolean {
  return report?.number === formation.number && report.missing.length === 0;
}
