/** What the reports of the children say about a move. */
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import { instanceView, stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { stoppedBy } from '../../rollouts/core/stops.ts';
import { findRemainingGroup, listInstances, mayStillFail } from './advance.ts';
import { moveLimits } from './limits.ts';
import { MOVE_SIDES, type MoveSide, type VolumeMove } from './records.ts';
import type { VolumeMoveView } from './schema.ts';

/** Why the move has to fail now, or null if it can continue. */
export function findMoveFailure(context: ViewContext, move: VolumeMove): string | null {
  const { nowMs, observations, state } = context;
  if (!mayStillFail(move)) return null;
  for (const successor of listInstances(state, move.successors)) {
    const [refusal] = observations.refusalsOf(successor.id, nowMs);
    if (refusal) return `${refusal.child} refused ${successor.id}: ${refusal.reason}`;
    const report = observations.reportOf(successor);
    if (report?.state === 'FAILED' && report.restarts >= state.specOf(successor).update.maxFailures)
      return `${successor.id} cannot start on ${move.to}: ${report.reason}`;
  }
  // stops/local-stop-holds: the stop would stay behind, and someone may be repairing the files.
  const stopped = listInstances(state, move.instances).find(
    (one) => observations.reportOf(one)?.stoppedBy,
  );
  if (stopped) return `${stopped.id} was stopped at ${move.from}; start it there first`;
  const group = findRemainingGroup(state, move);
  if (!group.ok) return group.error;
  return move.phase === 'switching' ? findOffline(context, move) : null;
}

export function findOffline(context: ViewContext, { from, phase, to }: VolumeMove): string | null {
  const needed = phase === 'starting' ? [to] : [from, to];
  const child = needed.find((one) => one !== null && !context.observations.hasSession(one));
  return child ? `${child} is offline` : null;
}

/** Describes a successor that is not staged or, after the commit, not ready. */
export function findAwaitedSuccessor(context: ViewContext, move: VolumeMove): string | null {
  const { observations, state } = context;
  // A program that crashes is ready for a moment after each start.
  const provenAfterOf = (one: InstanceRecord) =>
    Math.min(state.specOf(one).update.provenAfter, moveLimits.startMs / 2);
  const isDone = (one: InstanceRecord) =>
    one.awaitsData
      ? observations.reportOf(one)?.isStaged
      : observations.isProven(one, provenAfterOf(one)) || observations.isCompleted(one);
  const awaited = listInstances(state, move.successors).find(
    (one) => one.leaving === null && !isDone(one) && stoppedBy(context, one) === undefined,
  );
  if (!awaited) return null;
  if (observations.isReady(awaited)) return `${awaited.id} has yet to stay ready`;
  const now = stateOf(awaited, context);
  return `${awaited.id} is not ready: ${now.reason || now.state}`;
}

/** The paths of both nodes. A path is empty while a site has not reported it. */
export function findMoveNodes(
  context: ViewContext,
  { instances, successors }: VolumeMove,
): Result<Record<MoveSide, string>, string> {
  const nodes = { source: '', target: '' };
  for (const side of MOVE_SIDES) {
    const all = listInstances(context.state, side === 'source' ? instances : successors);
    const paths = [...new Set(all.map((one) => instanceView(one, context).node))];
    if (paths.includes('')) continue;
    if (paths.length > 1) return refused(`its instances are spread over ${paths.join(' and ')}`);
    nodes[side] = paths[0] ?? '';
  }
  return ok(nodes);
}

export function moveView(context: ViewContext, move: VolumeMove): VolumeMoveView {
  const { cleanup, data, nodes, phase, problem } = move;
  const mayWait = phase === 'preparing' || phase === 'copying' || phase === 'starting';
  const waitsFor = mayWait && (findOffline(context, move) ?? findAwaitedSuccessor(context, move));
  return {
    id: data.id,
    phase,
    instances: [...move.instances],
    from: nodes?.source ?? move.from,
    to: nodes?.target ?? move.to,
    volumes: data.volumes,
    hostFolders: data.hostFolders,
    problem,
    waitsFor: waitsFor || undefined,
    pendingNodes: MOVE_SIDES.flatMap((side) => (nodes && cleanup[side] ? nodes[side] : [])),
  };
}
