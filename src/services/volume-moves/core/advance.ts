/**
 * Takes a move from one phase to the next (ADR 0032).
 *
 *  - moves/one-valid-copy: One log entry reassigns the volumes and activates the successors. No
 *    instance is placed at the target's copy before that entry, or at the source's copy after it.
 *  - moves/commit-after-report: That entry requires the ids of the target's volumes, so the target
 *    waits instead of starting empty if it loses them.
 */

import { must, unreachable } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { assignmentIdOf } from '../../../core/base/ids.ts';
import { idPrefixOf } from '../../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { CANCELLED } from '../../../core/model/messages/live-migration.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { HOST_FOLDERS } from '../../../core/model/spec/volume.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { moveBinding } from '../../../data/core/claims.ts';
import { dropVolume } from '../../../data/core/volume-requests.ts';
import { hasVolumes } from '../../../data/core/volumes.ts';
import { applyDecision } from '../../reconcile/core/apply-decision.ts';
import { findGroupObstacle, findMoveGroup, type MoveGroup } from './group.ts';
import { hasVolumesAt } from './last-copy.ts';
import { type MoveSide, movesOf, type VolumeMove } from './records.ts';
import type { MovedData } from './schema.ts';

export type MoveTransition =
  | { readonly do: 'prepare'; readonly to: string }
  | { readonly do: 'copy'; readonly nodes: Readonly<Record<MoveSide, string>> }
  | { readonly do: 'switch' | 'commit' }
  | { readonly do: 'finish'; readonly problem: string | undefined }
  | { readonly do: 'fail'; readonly problem: string }
  | { readonly do: 'cleanUp'; readonly side: MoveSide };

/** The phases that each transition starts from, so a former coordinator cannot repeat one. */
const FROM_PHASES: Record<MoveTransition['do'], readonly VolumeMove['phase'][]> = {
  prepare: ['queued'],
  copy: ['preparing'],
  switch: ['copying'],
  commit: ['switching'],
  finish: ['starting'],
  fail: ['queued', 'preparing', 'copying', 'switching'],
  cleanUp: ['moved', 'failed'],
};

interface MoveChange {
  readonly state: OrchestratorState;
  readonly move: VolumeMove;
  readonly changes: Changes;
  readonly atMs: number;
}

export function mayStillFail({ phase }: VolumeMove): boolean {
  return FROM_PHASES.fail.includes(phase);
}

export function advanceMove(
  state: OrchestratorState,
  { id, transition }: { readonly id: string; readonly transition: MoveTransition },
  changes: Changes,
  atMs: number,
): RequestResult {
  const move = movesOf(state).find(({ data }) => data.id === id);
  if (!move || !FROM_PHASES[transition.do].includes(move.phase))
    return refuseRequest('conflict', 'the move is already in another phase');
  const change = { state, move, changes, atMs };
  if (transition.do === 'fail') fail(change, transition.problem);
  else if (transition.do === 'finish') finish(change, transition.problem);
  else if (transition.do === 'cleanUp') delete move.cleanup[transition.side];
  else {
    const group = findRemainingGroup(state, move);
    if (group.ok) proceed(change, transition, group.value);
    else fail(change, group.error);
  }
  changes.capacityFreed = true; // instances may have avoided an invalid copy
  for (const instance of listInstances(state, [...move.instances, ...move.successors])) {
    changes.changedInstances.add(instance.id);
    changes.changedServices.add(instance.service);
  }
  return ok({ effect: 'changed', name: id });
}

function proceed(
  change: MoveChange,
  transition: Exclude<MoveTransition, { do: 'fail' | 'finish' | 'cleanUp' }>,
  group: MoveGroup,
): void {
  const { move, state } = change;
  switch (transition.do) {
    case 'prepare':
      prepare(change, group, transition.to);
      return;
    case 'copy':
      [move.phase, move.nodes] = ['copying', transition.nodes];
      return;
    case 'switch':
      move.phase = 'switching';
      return;
    case 'commit':
      if (hasVolumesAt(state, move, move.to)) commit(change, group);
      else fail(change, `${move.to} has not reported the copied volumes`);
      return;
    default:
      unreachable(transition);
  }
}

export function listInstances(state: OrchestratorState, ids: readonly string[]): InstanceRecord[] {
  return ids.flatMap((id) => state.instances.get(id) ?? []);
}

/** The group of a move that is not committed yet, or the reason why the move cannot continue. */
export function findRemainingGroup(
  state: OrchestratorState,
  move: VolumeMove,
): Result<MoveGroup, string> {
  const { data, from, instances, successors, to } = move;
  if (move.isCancelled || (move.isDrain && !state.children.get(from)?.draining))
    return refused(CANCELLED);
  const hasLeft = (child: string | null) => (id: string) =>
    state.instances.get(id)?.leaving !== null || state.instances.get(id)?.child !== child;
  const gone = instances.find(hasLeft(from)) ?? successors.find(hasLeft(to));
  if (gone !== undefined) return refused(`${gone} was stopped, or has lost its place`);
  const group = findMoveGroup(state, must(listInstances(state, instances)[0], 'an instance'));
  const obstacle = findGroupObstacle(state, group);
  if (obstacle !== null || to === null) return obstacle === null ? ok(group) : refused(obstacle);
  if (state.children.get(to)?.draining) return refused(`${to} is being drained`);
  const copy = findOtherCopy(state, group, to);
  if (copy !== null) return refused(`${to} ${copy}`);
  // A new stateless replica follows its application by itself.
  const isAdded = group.members.some(
    ({ instance }) => !instances.includes(instance.id) && hasVolumes(state, instance),
  );
  return isAdded || !isEqual({ id: data.id, ...group.data }, data)
    ? refused('its services or volumes have changed; try again')
    : ok(group);
}

/** Describes a volume at `child` that the move would overwrite, or returns null. */
export function findOtherCopy(
  state: OrchestratorState,
  { records }: MoveGroup,
  child: string,
): string | null {
  const other = state.volumes
    .allAt(child)
    .find(({ name }) => records.some((one) => one.name === name));
  return other ? `already has a volume ${other.name}` : null;
}

function prepare(change: MoveChange, { data, members }: MoveGroup, to: string): void {
  const { atMs, changes, move, state } = change;
  const { actor, wanted } = move;
  move.data = { id: move.data.id, ...data };
  move.instances = members.map(({ instance }) => instance.id);
  for (const { instance } of members) {
    const { generation, id: replaces, place, service } = instance;
    const [assignment, number] = [assignmentIdOf(replaces), state.nextNumber];
    const id = `${assignment ? `${assignment}.` : `${idPrefixOf(service)}-`}${number}`;
    const target = wanted.cluster !== null && wanted.node !== null ? wanted : null;
    const successor = { id, number, service, generation, replaces, place, target, avoid: null };
    state.setMove(instance, { target: wanted, deadlineMs: atMs, actor, isWithData: true });
    decide(change, { do: 'create', ...successor, child: null, isStaging: true });
    for (const created of listInstances(state, [id])) created.awaitsData = true;
    decide(change, { do: 'place', instance: id, child: to });
    move.successors = [...move.successors, id];
    changes.event(`instance/${replaces}`, `moves to ${to} with its data`);
  }
  [move.phase, move.to] = ['preparing', to];
}

function commit(change: MoveChange, { records }: MoveGroup): void {
  const { changes, move, state } = change;
  const child = must(move.to, 'a target');
  move.phase = 'starting';
  for (const record of records) moveBinding(state, record, child);
  for (const instance of move.instances)
    decide(change, { do: 'stop', instance, leaving: 'migrating' });
  for (const successor of listInstances(state, move.successors)) {
    successor.awaitsData = undefined;
    decide(change, { do: 'activate', instance: successor.id });
  }
  for (const volume of move.data.volumes)
    changes.event(`volume/${volume}`, `moved from ${move.from} to ${child}`);
}

function finish({ move, state }: MoveChange, problem: string | undefined): void {
  const isSafe = hasVolumesAt(state, move, move.to);
  move.phase = 'moved';
  move.cleanup = { source: isSafe ? 'discard' : 'keep', target: 'keep' };
  move.problem = isSafe ? problem : `${move.to} has lost the data, so ${move.from} keeps its copy`;
}

function fail(change: MoveChange, problem: string): void {
  const { changes, move, state } = change;
  move.phase = 'failed';
  move.problem = reportedReason(problem);
  if (move.nodes) move.cleanup = { source: 'keep', target: 'discard' };
  for (const instance of move.successors)
    decide(change, { do: 'stop', instance, leaving: 'surplus' });
  for (const instance of listInstances(state, move.instances)) {
    if (move.to !== null) state.setMove(instance, null);
    changes.event(`instance/${instance.id}`, `stays on ${move.from}: ${move.problem}`, 'warning');
  }
}

/**
 * Ends all moves after a restore. The log may not know how they have really ended, so no copy is
 * deleted, unlocked or treated as invalid.
 */
export function abandonMoves(state: OrchestratorState, changes: Changes, atMs: number): void {
  for (const move of movesOf(state)) {
    if (mayStillFail(move)) fail({ state, move, changes, atMs }, 'the orchestrator was restored');
    if (move.phase === 'starting') move.phase = 'moved';
    move.cleanup = {};
  }
}

function decide(
  { atMs, changes, state }: MoveChange,
  decision: Parameters<typeof applyDecision>[1],
): void {
  applyDecision(state, decision, { atMs, term: 1, leader: state.name, votes: [] }, changes);
}

/** Forgets a copy that its node is about to delete, so that it does not count as missing. */
export function forgetCopy(state: OrchestratorState, child: string, data: MovedData): void {
  for (const volume of [...data.volumes, ...data.owners.map((one) => `${one}/${HOST_FOLDERS}`)])
    dropVolume(state, child, volume);
}
