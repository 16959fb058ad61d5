/** Adds moves to the state, for `migrate` and for `drain --move-volumes`. */
import { ok } from '../../../core/base/result.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { InstanceRecord, MigrationTarget } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { findGroupObstacle, findMoveGroup, type MoveGroup } from './group.ts';
import { moveLimits } from './limits.ts';
import { findMoveOf, isFinished, movesOf, type VolumeMove, VolumeMoveTable } from './records.ts';

/** Queues a move of the instance with its data, or cancels it if `wanted` is its current child. */
export function migrateWithData(
  state: OrchestratorState,
  { instance, wanted }: { readonly instance: InstanceRecord; readonly wanted: MigrationTarget },
  changes: Changes,
  atMs: number,
): RequestResult {
  const { child, id } = instance;
  const refuse = (reason: string) => refuseRequest('conflict', `${id} cannot move: ${reason}`);
  const named = [wanted.cluster, wanted.node].filter((name) => name !== null);
  const running = findMoveOf(state, id);
  if (named.length === 1 && named[0] === child) {
    if (!running?.instances.includes(id)) return ok({ effect: 'unchanged', name: id });
    running.isCancelled = true;
    return ok({ effect: 'changed', name: id });
  }
  if (running?.phase === 'starting')
    return refuse('its last move is waiting for it to be ready; to end that wait, stop it first');
  if (running) return refuse('it is already moving; wait for that move, or cancel it');
  const isAtSite = state.children.get(child ?? '')?.record.kind === 'cluster';
  if (isAtSite && (named[0] ?? child) === child)
    return refuse(`${child} moves data between its own nodes, so send the request to that site`);
  const group = findMoveGroup(state, instance);
  const obstacle = findGroupObstacle(state, group) ?? findLimit(state);
  if (obstacle !== null) return refuse(obstacle);
  addMove(state, group, { wanted, isDrain: false, actor: changes.actor }, atMs);
  return ok({ effect: 'changed', name: id });
}

/** Queues a move for each group on the node. A group that cannot move fails with the reason. */
export function queueDrainMoves(
  state: OrchestratorState,
  node: string,
  { actor }: Changes,
  atMs: number,
): void {
  const wanted = { cluster: null, node: null };
  for (const instance of state.instancesOn(node)) {
    if (instance.leaving !== null || state.specOf(instance).replicas === 'per-node') continue;
    if (isBoundToData(state, instance) && !findMoveOf(state, instance.id) && !findLimit(state))
      addMove(state, findMoveGroup(state, instance), { wanted, isDrain: true, actor }, atMs);
  }
}

function findLimit(state: OrchestratorState): string | null {
  const open = movesOf(state).filter((move) => !isFinished(move));
  return open.length < moveLimits.openMoves ? null : `${open.length} other moves are unfinished`;
}

function addMove(
  state: OrchestratorState,
  { child, data, members }: MoveGroup,
  request: Pick<VolumeMove, 'actor' | 'isDrain' | 'wanted'>,
  atMs: number,
): void {
  const { epoch } = state;
  const id = state.hash(`${epoch} ${atMs} ${movesOf(state).at(-1)?.data.id}`).slice(0, 16);
  state.part(VolumeMoveTable).add({
    ...request,
    data: { id, ...data },
    phase: 'queued',
    instances: members.map(({ instance }) => instance.id),
    successors: [],
    from: child,
    to: null,
    cleanup: {},
  });
}
