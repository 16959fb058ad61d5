/** Applies the decisions about the users of a self-organising service (self-organisation.ts). */

import { must, unreachable } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { MOVE_FAILURES } from '../../../core/model/spec/self-organising.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type { AssignmentRecord } from '../../../core/orchestrator/state/records.ts';
import {
  type Addition,
  type InstanceRecord,
  NOT_BACK_MS,
  type ServiceRecord,
  type UserMove,
} from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { selfOrganisingRules } from '../../reconcile/core/assignments.ts';
import { reviseAssignment } from '../../reconcile/core/services.ts';
import { noteAddition } from './additions.ts';
import { latestMoves } from './arrivals.ts';

export type UserDecision = Extract<
  Decision,
  { do: 'moveUsers' | 'settleMoves' | 'setShare' | 'confirmShare' }
>;

export function applyUserDecision(
  state: OrchestratorState,
  decision: UserDecision,
  atMs: number,
  changes: Changes,
): void {
  if (decision.do === 'moveUsers') {
    moveUsers(state, decision, atMs, changes);
    return;
  }
  if (decision.do === 'settleMoves') {
    settleMoves(state, decision, atMs, changes);
    return;
  }
  const instance = state.instances.get(decision.instance);
  if (!instance || instance.leaving !== null) return;
  switch (decision.do) {
    case 'setShare': {
      const { share: before = 1, unconfirmedShare = 0 } = instance;
      const { share = Infinity } = decision;
      const mayRun = Math.max(before, unconfirmedShare);
      if (share < before) instance.reducedAtMs = atMs;
      if (share > before) instance.raisedAtMs = atMs;
      instance.share = decision.share;
      instance.unconfirmedShare = mayRun > share ? mayRun : undefined;
      reviseAssignment(state, instance, changes);
      break;
    }
    case 'confirmShare':
      instance.unconfirmedShare = undefined;
      break;
    default:
      unreachable(decision);
  }
  changes.changedServices.add(instance.service);
}

function moveUsers(
  state: OrchestratorState,
  { from, networks, service: key, to, why }: Extract<Decision, { do: 'moveUsers' }>,
  atMs: number,
  changes: Changes,
): void {
  const service = state.services.get(key);
  if (!service || service.deleting) return;
  // Keep older moves, because they record which instances the users must not be sent back to.
  const kept = (service.moves ?? []).filter(
    (move) => atMs - move.atMs < NOT_BACK_MS || !networks.includes(move.network),
  );
  const added = networks.map((network): UserMove => ({ network, from, to, atMs }));
  service.moves = [...kept, ...added].slice(-limits.userMoves);
  changes.changedServices.add(key);
  changes.event(
    `service/${key}`,
    `${usersOf(networks)} are directed from ${from} to ${to}: ${why}`,
  );
}

function settleMoves(
  state: OrchestratorState,
  { from, networks, service: key, to, verdict }: Extract<Decision, { do: 'settleMoves' }>,
  atMs: number,
  changes: Changes,
): void {
  const service = state.services.get(key);
  if (!service?.moves) return;
  const { outcome } = verdict;
  const latest = latestMoves(service);
  const settled = networks.filter((network) => {
    const move = latest.get(network);
    // handover/outcome-settles
    return move?.from === from && move.outcome !== 'arrived' && move.outcome !== outcome;
  });
  if (settled.length === 0) return;
  const moves = new Set(settled.map((network) => latest.get(network)));
  service.moves = service.moves.map((move) => (moves.has(move) ? { ...move, outcome } : move));
  const before = new Map(service.failedMoves?.map((failed) => [failed.network, failed]));
  const failures = [...before.values()].filter(({ network }) => !settled.includes(network));
  const subject = `service/${key}`;
  if (verdict.outcome === 'failed') {
    const { cause, isPartial } = verdict;
    for (const network of settled) {
      const count = (before.get(network)?.count ?? 0) + 1;
      failures.push({ network, from, to, atMs, cause, isPartial, count });
    }
    const who = `${isPartial ? 'some ' : ''}${usersOf(settled)}`;
    changes.event(subject, `${who} have not arrived at ${to}: ${MOVE_FAILURES[cause]}`, 'warning');
  } else changes.event(subject, `${usersOf(settled)} have arrived at ${to}`);
  service.failedMoves = failures.length > 0 ? failures.slice(-limits.userMoves) : undefined;
  changes.changedServices.add(key);
}

function usersOf([first = '', ...others]: readonly string[]): string {
  if (others.length === 0) return `users of ${first}`;
  return `users of ${first} and ${others.length} other network${others.length === 1 ? '' : 's'}`;
}

/**
 * Whether the addition would exceed `max`, which may have been lowered since the decision was made
 * (self-organising/at-most-max).
 */
export function exceedsMax(
  service: ServiceRecord,
  assignment: AssignmentRecord | undefined,
  addition: Addition | undefined,
): boolean {
  if (addition === undefined || addition.cause === 'demand') return false;
  const { max = Number.POSITIVE_INFINITY } = selfOrganisingRules(service, assignment) ?? {};
  return (assignment?.copies ?? service.replicas) >= max;
}

/**
 * Whether an idle instance must keep running after all, because the service has been given a larger
 * `min` or a fixed replica count since the decision (self-organising/at-least-min).
 */
export function isNeeded(state: OrchestratorState, instance: InstanceRecord): boolean {
  const service = must(state.services.get(instance.service), `service ${instance.service}`);
  const assignment = state.assignmentOf(instance);
  if (service.deleting || assignment?.removal) return false;
  const { min = Number.POSITIVE_INFINITY } = selfOrganisingRules(service, assignment) ?? {};
  return (assignment?.copies ?? service.replicas) <= min;
}

/** Records an addition, and increases the service's desired instance count by one. */
export function countAddition(
  service: ServiceRecord,
  assignment: AssignmentRecord | undefined,
  addition: Addition,
  atMs: number,
): void {
  service.awaited = undefined;
  if (addition.cause === 'demand') return; // `wakeService` has counted it already
  service.replicas += 1;
  if (assignment) assignment.copies += 1;
  if (addition.near) noteAddition(service, addition.near, atMs);
}

/**
 * Redirects the users that were moved to an instance that is ending. They go to its successor if it
 * has one, and otherwise to the nearest instance.
 */
export function redirectUsers(
  state: OrchestratorState,
  { id, service: key }: InstanceRecord,
): void {
  const service = state.services.get(key);
  if (!service?.moves) return;
  const successor = state.successorOf(id);
  const moves = service.moves.flatMap((move) => {
    if (move.to !== id) return move;
    return successor ? { ...move, to: successor.id } : [];
  });
  service.moves = moves.length > 0 ? moves : undefined;
}
