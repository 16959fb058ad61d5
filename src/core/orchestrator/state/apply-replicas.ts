/**
 * The desired replicas of this orchestrator and their roles. The membership of the Raft group
 * follows them (core/raft/next-group-step.ts).
 *
 *  - admission/one-replica-per-name: A name belongs to one replica, with one disk, until the
 *    replica is removed, or until a member of a formed cluster returns from its home. Its node has
 *    the same name and key.
 *  - admission/at-least-one-voter: At least one replica is a voter.
 */

import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import { ok } from '../../base/result.ts';
import type { ReplicaRecord } from '../../model/views/replicas.ts';
import {
  admitReplica,
  findToken,
  presentsEndedKey,
  storeToken,
  timeForToken,
} from '../children/admission.ts';
import { addChild, renewChild } from '../children/children.ts';
import { type RequestHandler, refuseRequest } from '../requests/request-handler.ts';
import type { Changes, RequestResult } from './changes.ts';
import type { Command } from './commands.ts';
import type { OrchestratorState } from './state.ts';

/**
 * How many instance numbers, run numbers and object versions a recovery skips, because the lost
 * part of the log may have used them (state/unique-instance-numbers,
 * artifacts/unique-object-versions).
 */
const NUMBERS_LEFT_OUT = 100_000;

type Recovery = Extract<Command, { type: 'recovered' }>;

export function foundGroup(
  state: OrchestratorState,
  replica: Pick<
    ReplicaRecord,
    'id' | 'name' | 'url' | 'publicKeyFingerprint' | 'software' | 'protocol'
  >,
  atMs: number,
): void {
  state.replicas.set(replica.id, { ...replica, role: 'voter', joinedAtMs: atMs, joinedWith: '' });
}

export const registerReplica: RequestHandler<'registerReplica'> = (
  state,
  request,
  changes,
  atMs,
) => {
  const { id, name, works } = request;
  const known = state.replicas.get(id);
  const named = replicaNamed(state, name);
  const member = state.children.get(name);
  const presented = findToken(state, request);
  const admission = admitReplica(
    { ...request, nowMs: timeForToken(state, presented, atMs) },
    { token: presented, replica: known ?? named, child: member?.record },
  );
  if (!admission.ok) return refuseRequest(admission.error, name);
  if (presentsEndedKey(state, request)) return refuseRequest('key_revoked', name);
  const { token, replica, child } = admission.value;
  if (!known && state.replicas.size >= limits.orchestratorReplicas)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.orchestratorReplicas} replicas`,
    );
  const isNewVoter = replica.role === 'voter' && known?.role !== 'voter';
  if (isNewVoter && votersIn(state) >= limits.orchestratorVoters)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.orchestratorVoters} voters; join as a learner instead`,
    );
  if (works && !member && state.children.size >= limits.children)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.children} nodes and sites`,
    );
  storeToken(state, token);
  if (named && named.id !== id) state.replicas.delete(named.id);
  state.replicas.set(id, replica);
  changes.groupChanged = true;
  if (works) {
    if (member) renewChild(state, member, child, changes);
    else addChild(state, child, changes);
  }
  if (known) return ok({ effect: 'unchanged', name });
  changes.event(`replica/${name}`, `joins as a ${replica.role}`);
  return ok({ effect: 'created', name });
};

export const setReplicaRole: RequestHandler<'setReplicaRole'> = (
  state,
  { name, role },
  changes,
) => {
  const replica = replicaNamed(state, name);
  if (!replica) return refuseRequest('not_found', `replica ${name}`);
  if (replica.role === role) return ok({ effect: 'unchanged', name });
  const voters = votersIn(state);
  if (role === 'learner' && voters === 1)
    return refuseRequest('conflict', `${name} is the last voter; promote another one first`);
  if (role === 'voter' && voters >= limits.orchestratorVoters)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.orchestratorVoters} voters; demote one first`,
    );
  state.replicas.set(replica.id, { ...replica, role });
  changes.groupChanged = true;
  changes.event(`replica/${name}`, `is becoming a ${role}`);
  return ok({ effect: 'changed', name });
};

export const moveReplica: RequestHandler<'moveReplica'> = (
  state,
  { holdsAuthority, id, protocol, software, url },
  changes,
) => {
  const replica = state.replicas.get(id);
  if (!replica) return refuseRequest('not_found', `replica ${id}`);
  const announced = { ...replica, url, software, protocol, holdsAuthority };
  if (isEqual(announced, replica)) return ok({ effect: 'unchanged', name: replica.name });
  state.replicas.set(id, announced);
  changes.groupChanged = replica.url !== url;
  return ok({ effect: 'changed', name: replica.name });
};

/**
 * Removes a replica, unless it is the last voter. Returns null if there is no replica with this
 * name.
 */
export function removeReplica(
  state: OrchestratorState,
  name: string,
  changes: Changes,
): RequestResult | null {
  const replica = replicaNamed(state, name);
  if (!replica) return null;
  if (replica.role === 'voter' && votersIn(state) === 1)
    return refuseRequest(
      'conflict',
      `${name} is the last voter of this orchestrator; promote another one first`,
    );
  state.replicas.delete(replica.id);
  changes.groupChanged = true;
  changes.event(`replica/${name}`, 'removed');
  return ok({ effect: 'deleted', name });
}

/**
 * Applies an operator's decision that this replica continues alone. Whatever the other replicas
 * have decided since is discarded.
 */
export function applyRecovery(
  state: OrchestratorState,
  { id, name, former, epoch }: Recovery,
  atMs: number,
  changes: Changes,
): void {
  // Start a new epoch, because the other replicas may have used the next versions and numbers for
  // something else.
  state.epoch = epoch;
  // Skip more numbers as time passes, so that a backup that is restored twice continues with
  // different numbers each time.
  const skipped = NUMBERS_LEFT_OUT + Math.max(0, Math.floor((atMs - state.createdAtMs) / 1000));
  state.nextNumber += skipped;
  for (const part of state.parts) part.skipNumbers?.(skipped);
  for (const child of state.children.values()) {
    child.awaitsVolumeReport = true;
    // A machine that was refused at the time of the backup may have been approved since.
    if (child.machines) child.machines = { ...child.machines, unapproved: [] };
  }
  for (const service of state.services.values()) {
    const placed = state.instancesOf(service.key).filter(({ child }) => child !== null);
    const generations = placed.map(({ generation }) => generation);
    service.restoredGeneration = placed.length > 0 ? Math.min(...generations) : undefined;
  }
  for (const replica of [...state.replicas.values()])
    if (replica.id !== id) state.replicas.delete(replica.id);
  changes.groupChanged = true;
  const own = state.replicas.get(id);
  if (own) state.replicas.set(id, { ...own, role: 'voter' });
  const others = former.filter((other) => other !== name);
  const message =
    others.length === 0
      ? `${name} started from a copy of its data directory: changes since the copy are undone`
      : `recovered manually: ${name} continues alone, without ${others.join(', ')}`;
  changes.event('orchestrator', message, 'warning');
}

export function replicaNamed(state: OrchestratorState, name: string): ReplicaRecord | undefined {
  return [...state.replicas.values()].find((replica) => replica.name === name);
}

function votersIn(state: OrchestratorState): number {
  return [...state.replicas.values()].filter(({ role }) => role === 'voter').length;
}
