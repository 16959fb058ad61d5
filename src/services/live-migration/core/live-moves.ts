/**
 * The decisions about live migrations of virtual machines (ADR 0032). A live move has four stages:
 *
 *   requested     there is no successor yet
 *   preparing     the successor starts without a guest
 *   transferring  the nodes copy the machine, and decide between them which one runs it
 *   switched      the successor has the guest. The old instance stops when the successor is ready
 *
 * Invariants:
 *  - migration/release-after-source: A successor loses its order only if it runs the guest, or has
 *    it and the source has left.
 *  - migration/failure-removes-successor: A move that fails ends with a reason, and its successor
 *    is removed.
 *  - migration/bounded-stages: No stage waits for ever, unless a node reports that it is still
 *    copying.
 */

import type { MigrationReport } from '../../../core/model/messages/live-migration.ts';
import {
  describeTarget,
  type InstanceRecord,
  isOverdue,
  type RequestedMove,
} from '../../../core/orchestrator/state/records.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { failureOf } from '../../rollouts/core/failures.ts';

export function advanceLiveMoves(plan: ServicePlan): void {
  for (const instance of plan.kept) {
    if (plan.stopped.has(instance.id)) continue;
    const { migration, move, replaces } = instance;
    const problem = move?.live ? advance(plan, instance, move) : null;
    if (problem !== null) {
      plan.decisions.push({ do: 'giveUpMove', instance: instance.id, problem });
      plan.dropSuccessorOf(instance);
    }
    if (migration?.role !== 'target' || plan.context.state.assignmentOf(instance)?.migration)
      continue;
    // Stop a target whose source is gone, because it would otherwise wait forever.
    const old = plan.find(replaces ?? '');
    if (!old) plan.stop(instance, 'surplus');
    else if ((old.move?.live ?? 'requested') === 'requested') plan.dropSuccessorOf(old);
  }
}

/** Advances a live migration. Returns the reason if it has failed, or null if it continues. */
function advance(plan: ServicePlan, old: InstanceRecord, move: RequestedMove): string | null {
  const successor = plan.successors.get(old.id);
  if (move.live === 'requested') {
    if (!plan.isHere(old)) return `${old.child} is offline`;
    if (plan.context.state.assignmentOf(old)?.migration) return 'the parent is moving it';
    if (!successor && plan.mayPlaceMore) {
      const { child: avoid, generation } = old;
      plan.create(old, { target: move.target, avoid, generation, isLive: true });
    }
    return null;
  }
  if (!successor || plan.stopped.has(successor.id)) return 'its replacement was lost or stopped';
  if (move.live === 'preparing') return prepare(plan, old, successor);
  if (move.live === 'transferring') return transfer(plan, old, successor, move);
  // The successor already has the guest, so stop the old instance at the deadline even if the
  // successor is not ready.
  if (isOverdue(move, plan.context.clock)) plan.stop(old, 'migrating');
  return null;
}

function prepare(plan: ServicePlan, old: InstanceRecord, successor: InstanceRecord): string | null {
  if (successor.child === null || plan.unplaced.has(successor.id)) {
    const place = successor.target ? describeTarget(successor.target) : 'another place';
    return `it does not fit at ${place}: ${plan.context.problemOf(successor)}`;
  }
  if (!plan.isHere(old)) return `${old.child} is offline`;
  const { state = 'RUNNING' } = plan.context.observations.reportOf(old) ?? {};
  if (state !== 'RUNNING') return `${old.id} is no longer running`;
  const problem = targetProblem(plan, successor) ?? failureOf(plan, successor);
  if (problem === null && reportOf(plan, successor, successor.id)?.phase === 'waiting')
    plan.decisions.push({ do: 'beginTransfer', instance: old.id });
  return problem;
}

function transfer(
  plan: ServicePlan,
  old: InstanceRecord,
  successor: InstanceRecord,
  move: RequestedMove,
): string | null {
  const { clock, observations } = plan.context;
  const source = reportOf(plan, old, successor.id);
  const target = reportOf(plan, successor, successor.id);
  const hasLeft = source?.phase === 'left';
  if (target?.phase === 'resumed' || (hasLeft && target?.phase === 'received')) {
    const pauseMs = target.pauseMs ?? source?.pauseMs;
    plan.decisions.push({ do: 'switchOver', instance: old.id, pauseMs });
    return null;
  }
  if (!plan.isHere(old)) return `${old.child} is offline`;
  if (source?.phase === 'failed') {
    // Ignore a crash after a cancellation, because the target's QEMU also exits when the source
    // gives up.
    const crash = old.migration?.isCancelled ? null : crashOf(plan, successor);
    return [source.problem, crash].filter(Boolean).join('; ');
  }
  // Leave the decision to the source, which notices any failure of the target and is the only side
  // that can end the transfer safely.
  if (source && !hasLeft) return null;
  // Detect an abandoned transfer: a cluster may have replaced one of the two instances, or the
  // source may have exited before it connected.
  const isHeard = observations.reportOf(old)?.isUnheard === undefined && plan.mayReport(old);
  const isAbandoned = hasLeft ? target?.phase === 'waiting' : isHeard;
  if (isAbandoned && isOverdue(move, clock)) return 'the nodes are not copying the machine';
  return targetProblem(plan, successor);
}

function targetProblem(plan: ServicePlan, successor: InstanceRecord): string | null {
  const { phase, problem = '' } = reportOf(plan, successor, successor.id) ?? {};
  return crashOf(plan, successor) ?? (phase === 'failed' ? problem : null);
}

function crashOf({ context }: ServicePlan, successor: InstanceRecord): string | null {
  const { reason, state } = context.observations.reportOf(successor) ?? {};
  const hasFailed = state === 'FAILED' || successor.child === null;
  return hasFailed ? `${successor.id} has failed: ${reason ?? 'it cannot be placed'}` : null;
}

/** Returns the instance's report on the migration `id`, ignoring reports on earlier migrations. */
function reportOf(
  { context }: ServicePlan,
  instance: InstanceRecord,
  id: string,
): MigrationReport | undefined {
  const report = context.observations.reportOf(instance)?.migration;
  return report?.id === id ? report : undefined;
}
