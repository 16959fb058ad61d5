/**
 * The queues in which operations on topologies wait (ADR 0048). Each has a token bucket, and limits
 * how many operations run at once. A deletion waits for no queue, because it frees
 * nodes.
 */
import { isPending } from '../../../../core/base/clock-history.ts';
import {
  DEFAULT_OPERATION_LIMITS,
  type OperationLimits,
} from '../../../../core/model/operation-limits.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import type { QueueSpec } from '../../../tasks/core/kinds/queue/schema.ts';
import type { OperationRecord } from './formation-records.ts';
import { Formations } from './formations.ts';

export function operationLimitsOf(state: OrchestratorState, queue: string): OperationLimits {
  const spec = state.resource('Queue', queue)?.spec as QueueSpec | undefined;
  return spec?.operations ?? DEFAULT_OPERATION_LIMITS;
}

/** The maximum back-off before an operation is retried. */
export const RETRY_BACK_OFF_MAX_MS = 3_600_000;

/** Why a queued operation cannot start now, or null if it can. */
export function whyInQueue(
  state: OrchestratorState,
  { action, postponed, queue }: OperationRecord,
  nowMs: number,
): string | null {
  if (postponed && isPending(postponed.untilMs, nowMs, 2 * RETRY_BACK_OFF_MAX_MS))
    return postponed.reason;
  if (action === 'dissolve') return null;
  const { maxWorkers } = operationLimitsOf(state, queue);
  const running = [...state.part(Formations).operations.values()].filter(
    (one) => one.queue === queue && one.state === 'IN_PROGRESS' && one.action !== 'dissolve',
  );
  if (running.length >= maxWorkers)
    return `waiting in the queue ${queue}, where ${running.length} operations are running`;
  return tokensOf(state, queue, nowMs) < 1
    ? `waiting in the queue ${queue}, where another operation can start soon`
    : null;
}

/**
 * Takes a token from the queue's bucket. The count can go negative when several operations start
 * together.
 */
export function takeToken(state: OrchestratorState, queue: string, atMs: number): void {
  const tokens = tokensOf(state, queue, atMs) - 1;
  state.part(Formations).buckets.set(queue, { tokens, atMs });
}

function tokensOf(state: OrchestratorState, queue: string, nowMs: number): number {
  const { capacity, fillInterval } = operationLimitsOf(state, queue);
  const { atMs, tokens } = state.part(Formations).buckets.get(queue) ?? {
    tokens: capacity,
    atMs: nowMs,
  };
  const passedMs = isPending(atMs, nowMs, RETRY_BACK_OFF_MAX_MS) ? 0 : Math.abs(nowMs - atMs);
  return Math.min(capacity, tokens + passedMs / Math.max(1, fillInterval));
}
