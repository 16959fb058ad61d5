/**
 * Decides whether moved users have arrived, from the reports of both instances (ADR 0047).
 *
 * Invariants:
 *  - handover/outcome-settles: A move fails at most once and arrives at most once, and never fails
 *    after it has arrived, whatever its users do.
 */
import { backOffMs } from '../../../core/base/back-off.ts';
import type { Departure } from '../../../core/model/messages/handover.ts';
import type { MoveFailureCause } from '../../../core/model/spec/self-organising.ts';
import {
  type FailedMove,
  NOT_BACK_MS,
  type ServiceRecord,
  type UserMove,
} from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';

/** How long users have to arrive. Chromium alone keeps an address for 60 s. */
const ARRIVAL_MS = 90_000;
const RETRY_MAX_MS = 86_400_000;

export type ArrivalContext = Pick<ViewContext, 'nowMs' | 'observations' | 'state'>;

export type MoveVerdict =
  | { readonly outcome: 'arrived' }
  | { readonly outcome: 'failed'; readonly cause: MoveFailureCause; readonly isPartial: boolean };

/** The most recent move of each network, oldest first. */
export function latestMoves({ moves = [] }: ServiceRecord): ReadonlyMap<string, UserMove> {
  const latest = new Map<string, UserMove>();
  for (const move of moves) {
    latest.delete(move.network);
    latest.set(move.network, move);
  }
  return latest;
}

/** Whether the old instance still has users of the move, and they still have time to arrive. */
export function isUnderWay(move: UserMove, context: ArrivalContext): boolean {
  const hasTime = move.outcome === undefined && Math.abs(context.nowMs - move.atMs) < ARRIVAL_MS;
  return hasTime && departureOf(move, context) !== 'left';
}

/** Returns the new outcome of the move, or null if there is none (handover/outcome-settles). */
export function judgeMove(move: UserMove, context: ArrivalContext): MoveVerdict | null {
  if (move.outcome === 'arrived') return null;
  const departure = departureOf(move, context);
  const isSeen = reportOf(move.to, context)?.seen.includes(move.network) ?? false;
  // Browsers keep unused connections open for minutes.
  if (isSeen && (departure === 'left' || departure === 'silent')) return { outcome: 'arrived' };
  if (move.outcome === 'failed' || isUnderWay(move, context)) return null;
  if (departure === undefined || departure === 'left') return null;
  if (isUnavailable(move.from, context) || isUnavailable(move.to, context)) return null;
  // An offline site cannot see whether the users of an unused connection have reached its sibling.
  if (departure === 'silent' && !context.state.instances.has(move.to)) return null;
  const cause = departure === 'reconnecting' ? 'resolver' : 'connection';
  return { outcome: 'failed', cause, isPartial: isSeen };
}

/** When Tendril acts for the users of a failed move again. Null if it has not stopped to. */
export function retryAtMs({ atMs, count, isPartial }: FailedMove): number | null {
  return isPartial ? null : atMs + backOffMs(count - 1, NOT_BACK_MS, RETRY_MAX_MS);
}

export function isRetryPaused(failed: FailedMove, nowMs: number): boolean {
  // If the clock was set back, `atMs` may be far in the future.
  return Math.abs(nowMs - failed.atMs) < (retryAtMs(failed) ?? failed.atMs) - failed.atMs;
}

function departureOf({ from, network }: UserMove, context: ArrivalContext): Departure | undefined {
  if (!context.state.instances.has(from)) return 'left';
  return reportOf(from, context)?.leaving.find((one) => one.network === network)?.departure;
}

/** Users are right to avoid a target that is down, and the report of an offline child is stale. */
function isUnavailable(id: string, { observations, state }: ArrivalContext): boolean {
  const instance = state.instances.get(id);
  if (!instance) return false;
  return !observations.isReady(instance) || !observations.hasSession(instance.child ?? '');
}

function reportOf(id: string, { observations, state }: ArrivalContext) {
  const instance = state.instances.get(id);
  return instance && observations.reportOf(instance)?.usage?.handover;
}
