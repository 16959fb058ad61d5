/**
 * Handles requests from nodes about their cluster, and user requests to finish a canary or to
 * delete a topology without its clusters.
 */
import { ok } from '../../../../core/base/result.ts';
import { reportedReason } from '../../../../core/model/messages/messages.ts';
import { addChild } from '../../../../core/orchestrator/children/children.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../../core/orchestrator/requests/request-handler.ts';
import type { OperationAction } from '../operation.ts';
import { notifyMembers } from './apply-formations.ts';
import { isOpen } from './formation-records.ts';
import { Formations } from './formations.ts';
import { beginOperation, type ChangeContext, note } from './topology-operations.ts';

/** Registers a new cluster as a child, once its founder has started the cluster's orchestrator. */
export const foundCluster: RequestHandler<'foundCluster'> = (
  state,
  { caFingerprint, node, number, publicKeyFingerprint, url },
  changes,
  atMs,
) => {
  const formations = state.part(Formations);
  const cluster = formations.clusterOf(node);
  const formation = cluster?.formation;
  // Compare the first formation number rather than the current one, because the members may have
  // changed since the founder was notified.
  if (!cluster || formation?.firstNumber !== number || formation.founder !== node)
    return refuseRequest(
      'conflict',
      `${node} was not chosen to start the cluster of formation ${number}`,
    );
  const { cluster: name, meetingPoint } = formation;
  if (meetingPoint?.caFingerprint === caFingerprint) return ok({ effect: 'unchanged', name });
  if (meetingPoint !== undefined)
    return refuseRequest('conflict', `${name} already has a different certificate authority`);
  const known = state.children.get(name)?.record;
  if (known && known.publicKeyFingerprint !== publicKeyFingerprint)
    return refuseRequest('name_taken', name);
  formations.putCluster({
    ...cluster,
    formation: { ...formation, meetingPoint: { url, caFingerprint } },
  });
  const record = { name, kind: 'cluster', publicKeyFingerprint, joinedAtMs: atMs } as const;
  if (!known) addChild(state, { ...record, joinedWith: '' }, changes);
  note({ atMs, changes, state }, cluster.topology, `cluster/${name}`, `can be joined at ${url}`);
  notifyMembers({ changes, state }, name);
  return ok({ effect: 'created', name });
};

/**
 * Records why a node cannot take its role, so that users can see it. Another member may then found
 * the cluster.
 */
export const reportFormationProblem: RequestHandler<'reportFormationProblem'> = (
  state,
  { node, number, reason: said },
  changes,
  atMs,
) => {
  const reason = reportedReason(said);
  const cluster = state.part(Formations).clusterOf(node);
  if (cluster?.formation.number !== number)
    return refuseRequest('conflict', `formation ${number} no longer applies to ${node}`);
  const { cluster: name } = cluster.formation;
  if (cluster.problems.some((problem) => problem.node === node && problem.reason === reason))
    return ok({ effect: 'unchanged', name });
  const others = cluster.problems.filter((problem) => problem.node !== node);
  state.part(Formations).putCluster({ ...cluster, problems: [...others, { node, reason }] });
  const message = `cannot join ${name}: ${reason}`;
  note({ atMs, changes, state }, cluster.topology, `node/${node}`, message, 'warning');
  return ok({ effect: 'changed', name });
};

/**
 * Promotes the canaries, which replace the clusters that they were formed alongside. The rest of
 * the topology is then updated too.
 */
export const promoteTopology: RequestHandler<'promoteTopology'> = (
  state,
  { name },
  changes,
  atMs,
) => endCanary({ atMs, changes, state }, name, 'promote');

/** Reverts the topology to its state before the canaries were formed. */
export const revertTopology: RequestHandler<'revertTopology'> = (state, { name }, changes, atMs) =>
  endCanary({ atMs, changes, state }, name, 'revert');

/** Deletes the topology without its clusters. */
export const orphanTopology: RequestHandler<'orphanTopology'> = (
  state,
  { name },
  changes,
  atMs,
) => {
  const formations = state.part(Formations);
  const goal = formations.goals.get(name);
  const last = formations.operationOf(name);
  if (!goal) return refuseRequest('not_found', `topology ${name}`);
  if (goal.orphanedAtMs !== undefined) return ok({ effect: 'unchanged', name });
  if (last && isOpen(last))
    return refuseRequest(
      'conflict',
      `operation ${last.id} is changing ${name}; wait for it to finish`,
    );
  if (goal.beforeCanary)
    return refuseRequest('conflict', `${name} has canaries; promote or revert them first`);
  if (goal.clusters.length === 0)
    return refuseRequest('conflict', `${name} has no clusters; delete it without --orphan`);
  formations.putGoal(name, { ...goal, orphanedAtMs: atMs });
  changes.changedResources.add(`Topology/${name}`);
  changes.event(`topology/${name}`, 'was deleted; its clusters keep running');
  return ok({ effect: 'deleted', name });
};

function endCanary(
  context: ChangeContext,
  name: string,
  action: Extract<OperationAction, 'promote' | 'revert'>,
) {
  const { state } = context;
  const present = state.resource('Topology', name);
  const { beforeCanary = null } = state.part(Formations).goals.get(name) ?? {};
  const last = state.part(Formations).operationOf(name);
  if (!present) return refuseRequest('not_found', `topology ${name}`);
  if (last && isOpen(last))
    return refuseRequest(
      'conflict',
      `operation ${last.id} is changing ${name}; wait for it to finish`,
    );
  if (beforeCanary === null)
    return refuseRequest('conflict', `topology ${name} has no pending canaries`);
  beginOperation(context, { action, topology: name }, present);
  if (action === 'revert') state.putResource(beforeCanary.resource);
  return ok({ effect: 'changed', name } as const);
}
