/**
 * Applies the decisions of the leader about formed clusters. Each is checked again, because the
 * state may have changed since the leader decided.
 *
 *  - formation/reserve-all-or-none: An operation reserves all of its nodes, or none.
 *  - formation/operations-finish: Every operation ends as CREATED or FAILED. A failed one reserves
 *    no node.
 */

import { isEqual } from '../../../../core/base/equal.ts';
import { keyIdOf } from '../../../../core/model/messages/membership.ts';
import {
  isRevokedByParent,
  removeRevocation,
  revokeMemberKey,
} from '../../../../core/orchestrator/access/revocations.ts';
import {
  drainChild,
  removeChild,
  removeFormerKey,
} from '../../../../core/orchestrator/children/child-requests.ts';
import { confirmLabels } from '../../../../core/orchestrator/children/confirmed-labels.ts';
import { noteAdmission } from '../../../../core/orchestrator/children/dedication.ts';
import {
  removeReplica,
  setReplicaRole,
} from '../../../../core/orchestrator/state/apply-replicas.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import type { Formation, FormationMember } from '../formation.ts';
import type { PlannedCluster } from '../plan-topology.ts';
import { type FormedCluster, isOpen, type OperationRecord } from './formation-records.ts';
import type { FormationStep, FormationStepOf } from './formation-steps.ts';
import { Formations } from './formations.ts';
import { labelsOfMembers } from './member-labels.ts';
import { assignClusters } from './moved-clusters.ts';
import { takeToken } from './operation-queues.ts';
import { beginOperation, type ChangeContext, endOperation, note } from './topology-operations.ts';

type StepHandler<T extends FormationStep['do']> = (
  context: ChangeContext,
  step: FormationStepOf<T>,
) => void;

export function applyFormationStep(context: ChangeContext, step: FormationStep): void {
  // The cast is safe, because the table maps each kind of step to its own handler.
  const handle = HANDLERS[step.do] as StepHandler<FormationStep['do']>;
  handle(context, step);
}

const HANDLERS: { readonly [T in FormationStep['do']]: StepHandler<T> } = {
  reserve(context, { clusters, hasCanaries, operation: id }) {
    const formations = context.state.part(Formations);
    const operation = formations.operations.get(id);
    if (operation?.state !== 'PENDING') return;
    const { before, topology } = operation;
    const problem = findConflict(context.state, operation, clusters);
    if (problem !== null) {
      failOperation(context, operation, problem);
      return;
    }
    formations.putGoal(topology, {
      clusters,
      operation: id,
      beforeCanary: hasCanaries ? before : null,
    });
    assignClusters(context.state, topology, clusters);
    formations.putOperation({ ...operation, state: 'IN_PROGRESS' });
    if (operation.action !== 'dissolve') takeToken(context.state, operation.queue, context.atMs);
    const nodes = clusters.reduce((sum, { members }) => sum + members.length, 0);
    note(context, topology, `topology/${topology}`, `has reserved ${nodes} nodes`);
  },

  found(context, { cluster: head, founder, members, topology }) {
    const { atMs, state } = context;
    const formations = state.part(Formations);
    const { cluster, dedicatedTo, leadership, name, region, retention } = head;
    if (!areFreeFor(state, name, members)) return;
    const before = formations.clusters.get(name);
    const number = formations.takeNumber();
    const formation: Formation = {
      number,
      cluster: name,
      firstNumber: number,
      founder,
      leadership,
      retention,
      dedicatedTo,
      closed: 'all',
      members: [...members],
    };
    formations.putCluster({
      topology,
      region,
      cluster,
      formation,
      changedAtMs: atMs,
      isSettled: false,
      wasNeverOpen: true,
      attempts: (before?.attempts ?? 0) + 1,
      former: formerOf(before, members),
      problems: [],
    });
    forgetInOthers(formations, formation);
    if (before) removeFormerChild(context, name);
    note(context, topology, `cluster/${name}`, `is founded by ${founder}`);
    notifyMembers(context, name);
  },

  changeMembers(context, { cluster: head, members, seenNumber, url }) {
    const { cluster, dedicatedTo, name, region, retention } = head;
    const formations = context.state.part(Formations);
    const before = formations.clusters.get(name);
    if (!before || !areFreeFor(context.state, name, members)) return;
    formations.catchUpWith(seenNumber);
    const { meetingPoint } = before.formation;
    const isRededicated = dedicatedTo !== before.formation.dedicatedTo;
    if (isRededicated || before.formation.closed)
      noteAdmission(context.state, name, context.changes);
    const isSame =
      isEqual(members, before.formation.members) &&
      retention === before.formation.retention &&
      !isRededicated;
    change(context, before, {
      region,
      cluster,
      attempts: isSame ? before.attempts + 1 : 1,
      formation: {
        ...before.formation,
        members: [...members],
        retention,
        dedicatedTo,
        closed: before.wasNeverOpen ? 'all' : undefined,
        ...(meetingPoint && url ? { meetingPoint: { ...meetingPoint, url } } : {}),
      },
    });
  },

  setClosed(context, { closed, cluster: name, seenNumber }) {
    const formations = context.state.part(Formations);
    const cluster = formations.clusters.get(name);
    if (!cluster) return;
    formations.catchUpWith(seenNumber);
    const formation = { ...cluster.formation, closed, number: formations.takeNumber() };
    formations.putCluster({
      ...cluster,
      formation,
      wasNeverOpen: cluster.wasNeverOpen && closed === 'all',
    });
    noteAdmission(context.state, name, context.changes);
    notifyMembers(context, name);
  },

  settle(context, { cluster: name, number }) {
    const formations = context.state.part(Formations);
    const cluster = formations.clusters.get(name);
    if (cluster?.formation.number !== number || cluster.isSettled) return;
    const { founder: _, ...formation } = cluster.formation;
    formations.putCluster({ ...cluster, formation, isSettled: true, attempts: 0, problems: [] });
    const count = formation.members.length;
    note(context, cluster.topology, `cluster/${name}`, `is complete with ${count} nodes`);
  },

  drainCluster({ atMs, changes, state }, { cluster }) {
    drainChild(state, { type: 'drainChild', child: cluster, draining: true }, changes, atMs);
  },

  endCluster(context, { cluster: name }) {
    const cluster = context.state.part(Formations).clusters.get(name);
    if (!cluster) return;
    change(context, cluster, { formation: { ...cluster.formation, members: [] }, attempts: 1 });
  },

  forgetCluster(context, { cluster: name, number }) {
    const formations = context.state.part(Formations);
    const cluster = formations.clusters.get(name);
    if (cluster?.formation.number !== number) return;
    formations.removeCluster(name);
    removeFormerChild(context, name);
    note(context, cluster.topology, `cluster/${name}`, 'has ended');
  },

  replaceNodes(context, { nodes, topology }) {
    const formations = context.state.part(Formations);
    const last = formations.operationOf(topology);
    if (!last || isOpen(last)) return;
    const resource = context.state.resource('Topology', topology);
    beginOperation(context, { action: 'replace', topology }, resource);
    note(
      context,
      topology,
      `topology/${topology}`,
      `replaces ${nodes.join(', ')}: removed, or offline for too long`,
    );
  },

  scale(context, { cluster: scaled, policy, reason }) {
    const { state } = context;
    const [topology = ''] = scaled.path.split('/');
    const last = state.part(Formations).operationOf(topology);
    const before = state.part(Formations).countAt(scaled);
    const isOrphaned = state.part(Formations).goals.get(topology)?.orphanedAtMs !== undefined;
    if (!last || isOpen(last) || isOrphaned || before === undefined) return;
    if (!state.resource('ScalingPolicy', policy)) return;
    const resource = state.resource('Topology', topology);
    beginOperation(context, { action: 'scale', topology, scaled }, resource);
    const message = `changes ${scaled.path} from ${before} to ${scaled.count} ${scaled.unit}: ${reason}`;
    note(context, topology, `scalingpolicy/${policy}`, message);
  },

  postponeOperation({ atMs, state }, { operation: id, pauseMs, reason }) {
    const operation = state.part(Formations).operations.get(id);
    if (operation?.state !== 'PENDING') return;
    const times = (operation.postponed?.times ?? 0) + 1;
    const postponed = { reason, times, untilMs: atMs + pauseMs };
    state.part(Formations).putOperation({ ...operation, postponed });
  },

  completeOperation(context, { operation: id }) {
    const formations = context.state.part(Formations);
    const operation = formations.operations.get(id);
    if (!operation || !isOpen(operation)) return;
    endOperation(context, operation, { state: 'CREATED', reason: '' });
    if (operation.action !== 'dissolve') return;
    formations.removeGoal(operation.topology);
    context.state.removeResource('Topology', operation.topology);
  },

  failOperation(context, { operation: id, reason }) {
    const operation = context.state.part(Formations).operations.get(id);
    if (operation && isOpen(operation)) failOperation(context, operation, reason);
  },

  setReplicaRole({ atMs, changes, state }, { node: name, role }) {
    setReplicaRole(state, { type: 'setReplicaRole', name, role }, changes, atMs);
  },

  removeReplica({ changes, state }, { node }) {
    removeReplica(state, node, changes);
  },

  dismissNode({ atMs, changes, state }, { node }) {
    const { own } = state.part(Formations);
    if (own === null) return;
    const member = own.members.find(({ name }) => name === node);
    const key = state.children.get(node)?.record ?? member;
    if (key && isRevokedByParent(state, key)) {
      removeFormerKey(state, node, changes);
      revokeMemberKey(state, key);
      return;
    }
    if (member || state.volumes.hasAnyAt(node)) return;
    removeChild(state, { type: 'removeChild', child: node }, changes, atMs);
    // The node has only returned to the pool, from which its home may send it back.
    if (key) removeRevocation(state, keyIdOf(key));
  },
};

/**
 * Returns why the nodes cannot all be reserved, or null if they can
 * (formation/reserve-all-or-none).
 */
function findConflict(
  state: OrchestratorState,
  { together, topology }: OperationRecord,
  clusters: readonly PlannedCluster[],
): string | null {
  const formations = state.part(Formations);
  const others = together.map((id) => formations.operations.get(id)?.topology);
  const isOwn = (holder: string | undefined) =>
    holder !== undefined && (holder === topology || others.includes(holder));
  for (const { members, name } of clusters) {
    if (!isOwn(formations.clusters.get(name)?.topology) && state.children.has(name))
      return `a node or cluster named ${name} already exists`;
    for (const { node, publicKeyFingerprint } of members) {
      const record = state.children.get(node)?.record;
      if (!record?.isFree || record.publicKeyFingerprint !== publicKeyFingerprint)
        return `${node} is no longer in the pool`;
      const holder = formations.holderOf(node);
      if (holder !== null && !isOwn(holder.topology))
        return `${node} belongs to ${holder.cluster} of the topology ${holder.topology}`;
    }
  }
  return null;
}

/** Whether none of these nodes belongs to another cluster (formation/one-per-node). */
function areFreeFor(
  state: OrchestratorState,
  cluster: string,
  members: readonly FormationMember[],
): boolean {
  const formations = state.part(Formations);
  return members.every(({ node }) => {
    const other = formations.clusterOf(node);
    return other === undefined || other.formation.cluster === cluster;
  });
}

/** Stores a changed formation under a new formation number. */
function change(
  context: ChangeContext,
  before: FormedCluster,
  now: Pick<FormedCluster, 'formation' | 'attempts'> & Partial<FormedCluster>,
): void {
  const formations = context.state.part(Formations);
  const number = formations.takeNumber();
  const formation = { ...now.formation, number };
  const { cluster: name, members } = formation;
  formations.putCluster({
    ...before,
    ...now,
    formation,
    changedAtMs: context.atMs,
    isSettled: false,
    problems: [],
    former: formerOf(before, members),
  });
  forgetInOthers(formations, formation);
  const message = describeChange(before.formation.members, members);
  note(context, before.topology, `cluster/${name}`, message);
  notifyMembers(context, name);
}

function formerOf(
  before: FormedCluster | undefined,
  now: readonly FormationMember[],
): readonly string[] {
  if (!before) return [];
  const left = nodesOnlyIn(before.formation.members, now);
  const earlier = before.former.filter((node) => !now.some((member) => member.node === node));
  return [...new Set([...earlier, ...left])];
}

/**
 * Removes this formation's members from the `former` lists of other clusters. A node always joins
 * from its home, so it no longer needs to be told that it has left them.
 */
function forgetInOthers(formations: Formations, { cluster: name, members }: Formation): void {
  const isMember = (node: string) => members.some((member) => member.node === node);
  for (const other of formations.clusters.values())
    if (other.formation.cluster !== name && other.former.some(isMember))
      formations.putCluster({
        ...other,
        former: other.former.filter((node) => !isMember(node)),
      });
}

/**
 * Rolls back the topology and all topologies that were changed together with it
 * (formation/operations-finish).
 */
function failOperation(context: ChangeContext, operation: OperationRecord, reason: string): void {
  undoOperation(context, operation, reason);
  for (const id of operation.together) {
    const other = context.state.part(Formations).operations.get(id);
    if (other && isOpen(other))
      undoOperation(context, other, `${operation.topology} has failed: ${reason}`);
  }
}

function undoOperation(context: ChangeContext, operation: OperationRecord, reason: string): void {
  const { changes, state } = context;
  const { before, id, topology } = operation;
  endOperation(context, operation, { state: 'FAILED', reason });
  const { beforeCanary = null, clusters = [] } = before ?? {};
  state.part(Formations).putGoal(topology, { clusters, beforeCanary, operation: id });
  assignClusters(state, topology, clusters);
  if (before) state.putResource(before.resource);
  for (const { name } of clusters) {
    const child = state.children.get(name);
    if (!child?.draining) continue;
    child.draining = child.cordoned = false;
    changes.changedChildren.add(name);
  }
}

/** Removes the child that an earlier founder registered, or whose cluster was dissolved. */
function removeFormerChild({ atMs, changes, state }: ChangeContext, name: string): void {
  if (state.children.has(name))
    removeChild(state, { type: 'removeChild', child: name, acceptsLoss: true }, changes, atMs);
}

/** Marks the cluster and its current and former members to be sent the new formation. */
export function notifyMembers(
  { changes, state }: Pick<ChangeContext, 'changes' | 'state'>,
  cluster: string,
): void {
  const { former = [], formation } = state.part(Formations).clusters.get(cluster) ?? {};
  for (const name of [cluster, ...former, ...(formation?.members ?? []).map(({ node }) => node)])
    if (state.children.has(name)) changes.reassignedChildren.add(name);
  const child = state.children.get(cluster);
  if (child) confirmLabels(child, labelsOfMembers(state, cluster), changes);
}

function describeChange(
  before: readonly FormationMember[],
  now: readonly FormationMember[],
): string {
  if (now.length === 0) return 'ends';
  const [gets, loses] = [nodesOnlyIn(now, before), nodesOnlyIn(before, now)];
  const parts = [
    gets.length > 0 ? `gets ${gets.join(', ')}` : '',
    loses.length > 0 ? `releases ${loses.join(', ')}` : '',
  ].filter((part) => part !== '');
  if (parts.length > 0) return parts.join(' and ');
  return isEqual(before, now) ? 'retrying' : 'gets new settings';
}

function nodesOnlyIn(
  some: readonly FormationMember[],
  others: readonly FormationMember[],
): readonly string[] {
  const nodes = new Set(others.map(({ node }) => node));
  return some.flatMap(({ node }) => (nodes.has(node) ? [] : [node]));
}
