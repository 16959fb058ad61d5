/**
 * The leader's decisions about tasks, and how they change the queue. `applyTaskStep` rechecks each
 * decision and skips those that are no longer valid.
 */

import { unreachable } from '../../../core/base/assert.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { contextFromParent } from '../../../core/model/trace.ts';
import type { OrdersForChild, TaskChanges } from './changes.ts';
import { taskLimits } from './limits.ts';
import {
  OWN_NODES,
  type PartEnd,
  type PartOfRun,
  type RunPlaces,
  STATE_OF_OUTCOME,
  type TaskRun,
} from './records.ts';
import { startedAttempts } from './run-views.ts';
import { type OutputsStore, storeOutputs } from './store-outputs.ts';
import type { EndState } from './task.ts';
import type { TaskOrders, TaskReport } from './task-messages.ts';
import { attemptsOf, type TaskQueue } from './task-queue.ts';
import { explainQuotaWait, type QuotaLookup } from './task-quotas.ts';

export type TaskStep =
  /** Leases parts to a child. `attempts` lists the ids of the new attempts. */
  | { readonly do: 'lease'; readonly child: string; readonly attempts: readonly string[] }
  | {
      readonly do: 'record';
      readonly child: string;
      readonly reports: readonly TaskReport[];
      /** See outputs/own-site-only. Entries of earlier versions lack it. */
      readonly checksWriters?: true;
    }
  /** Starts a run that has one part per place. The run fails if there are no places. */
  | ({ readonly do: 'place'; readonly run: string } & RunPlaces)
  /** Requeues the parts of these failed `attempts`, because their back-off has expired. */
  | { readonly do: 'resume'; readonly attempts: readonly string[] }
  | WaitStep
  /**
   * No child can run the part. `attempt` is its last attempt. `outcome` is reported to this
   * cluster's parent, which may have another child for the part.
   */
  | {
      readonly do: 'giveUp';
      readonly attempt: string;
      readonly reason: string;
      readonly outcome: 'refused' | 'returned';
    }
  /** Applies the parent's orders to this cluster. */
  | { readonly do: 'obey'; readonly orders: TaskOrders };

/** A decision about a part whose child may be offline. `attempt` is the part's last attempt. */
export type WaitStep = { readonly attempt: string } & (
  | { readonly do: 'wait'; readonly reason: string }
  /** The part no longer has to wait. */
  | { readonly do: 'proceed' }
  /** The part has waited until its deadline. */
  | { readonly do: 'miss' }
  /** The part's tentative place has turned out not to be selected. */
  | { readonly do: 'exclude' }
  /** The part is taken from its child and queued again. */
  | { readonly do: 'reclaim' }
);

/** Starts a declared task whose schedule is due, or a follower that was deferred. */
export interface BeginTask {
  readonly do: 'begin';
  readonly task: string;
}

export interface TaskStepContext {
  readonly queue: TaskQueue;
  readonly atMs: number;
  readonly changes: TaskChanges;
  readonly store: OutputsStore;
  readonly quotas: QuotaLookup;
}

/** Keeps a task that crashes its nodes from being retried forever. */
const INTERRUPTIONS_MAX = 10;
const NO_PLACE = 'no node has the labels, the runtime and the volumes that it needs';
const RETRY_BACK_OFF_MAX_MS = 3_600_000;
/** A reported duration ranks the next runs of its task, so it has to stay plausible. */
const RAN_MAX_MS = 365 * 24 * 3_600_000;

export function applyTaskStep(context: TaskStepContext, step: TaskStep): void {
  const { changes, queue } = context;
  switch (step.do) {
    case 'lease':
      for (const id of step.attempts) {
        const one = queue.find(id);
        if (!one || !isWaiting(one) || one.attempt !== one.part.attempt + 1) continue;
        if (explainQuotaWait(context.quotas, one, queue.demandOf(one).charge) === null)
          queue.lease(one, step.child, changes);
      }
      return;
    case 'record': {
      const own = { ...context, store: { ...context.store, checksWriters: step.checksWriters } };
      for (const report of step.reports) recordReport(own, step.child, report);
      return;
    }
    case 'resume':
      for (const id of step.attempts) {
        const one = queue.find(id);
        if (one && one.part.pausedUntilMs !== undefined) queue.queueAgain(one, changes);
      }
      return;
    case 'wait':
    case 'proceed':
    case 'miss':
    case 'exclude':
    case 'reclaim':
      applyWaitStep(context, step);
      return;
    case 'giveUp': {
      const one = queue.find(step.attempt);
      if (one && isWaiting(one) && one.attempt === one.part.attempt) giveUp(context, one, step);
      return;
    }
    case 'place': {
      const run = queue.runs.get(step.run);
      if (run && queue.unplaced.has(run)) place(context, run, step);
      return;
    }
    case 'obey':
      applyOrders(context, step.orders);
      return;
    default:
      unreachable(step);
  }
}

function applyWaitStep(context: TaskStepContext, step: WaitStep): void {
  const { atMs, changes, queue } = context;
  const one = queue.find(step.attempt);
  if (!one || one.attempt !== one.part.attempt) return;
  const { child, end: ended, isHeld, pausedUntilMs, wait } = one.part;
  if (ended || isHeld || pausedUntilMs !== undefined) return;
  switch (step.do) {
    case 'wait':
      queue.setWait(one, { sinceMs: wait?.sinceMs ?? atMs, reason: step.reason }, changes);
      return;
    case 'proceed':
      if (wait) queue.setWait(one, undefined, changes);
      return;
    case 'miss': {
      const what = child === undefined ? 'not started' : 'no result';
      if (wait) queue.miss(one, `${wait.reason}; ${what} by the deadline`, atMs, changes);
      return;
    }
    case 'exclude':
      if (child === undefined) exclude(context, one);
      return;
    case 'reclaim':
      if (child === undefined) return;
      queue.reclaim(one);
      interrupted(context, one, `${child} was offline for too long`);
      return;
    default:
      unreachable(step);
  }
}

function exclude(context: TaskStepContext, one: PartOfRun): void {
  if (one.run.parts.every((part) => part === one.part || part.isExcluded)) {
    giveUp(context, one, { outcome: 'refused', reason: NO_PLACE });
    return;
  }
  one.part.isExcluded = true;
  context.queue.end(one, { state: 'SUCCEEDED', atMs: context.atMs }, context.changes);
}

function giveUp(
  { atMs, changes, queue }: TaskStepContext,
  one: PartOfRun,
  { outcome, reason }: Pick<Extract<TaskStep, { do: 'giveUp' }>, 'outcome' | 'reason'>,
): void {
  queue.end(one, { state: 'FAILED', atMs, outcome, reason, node: one.part.place }, changes);
}

function place(context: TaskStepContext, run: TaskRun, where: RunPlaces): void {
  const { changes, queue } = context;
  if (where.places.length > 0) {
    queue.place(run, where, changes);
    return;
  }
  queue.place(run, { places: [OWN_NODES] }, changes);
  const one = queue.find(`${run.id}.0.0`);
  if (one) giveUp(context, one, { outcome: 'refused', reason: NO_PLACE });
}

/**
 * Applies the parent's task orders to this cluster's queue. Each attempt that the parent leases
 * becomes a local run.
 */
function applyOrders(
  { atMs, changes, queue, store: { objects } }: TaskStepContext,
  { recorded, start, stop, works }: TaskOrders,
): void {
  for (const { expiresInMs, sha256 } of works.flatMap(({ program }) => program.blobs ?? []))
    if (expiresInMs !== undefined) objects.noteExpiring(sha256);
  for (const { env, id, name, series: above, trace: sent, work: number } of start) {
    const work = works.find((one) => one.number === number);
    // The suffix separates the series of tasks that have the same name at different levels.
    const series = above && `${above}.1`;
    const trace = sent && contextFromParent(sent);
    if (work && !queue.runs.has(id))
      queue.add({ id, name, work, env, series, trace, isOfParent: true }, atMs, changes);
  }
  for (const id of stop) {
    const run = queue.runs.get(id);
    if (!run?.isOfParent) continue;
    queue.cancel(run, atMs, changes);
    queue.stopped.add(id, startedAttempts(run));
    queue.remove(run, changes);
  }
  for (const id of recorded) {
    const run = queue.runs.get(id);
    if (run?.isOfParent && run.endedAtMs !== undefined) queue.remove(run, changes);
  }
}

function isWaiting({ part }: PartOfRun): boolean {
  const { child, end: ended, isHeld, pausedUntilMs, wait } = part;
  return !ended && !isHeld && !wait && child === undefined && pausedUntilMs === undefined;
}

/**
 * Whether the report changes anything. A success counts for any attempt that this child had, while
 * other outcomes only count for the latest attempt.
 */
export function countsReport(queue: TaskQueue, child: string, report: TaskReport): boolean {
  const one = queue.find(report.id);
  if (!one || report.outcome === undefined) return false;
  if (report.outcome === 'pending' && report.revision === undefined) return false;
  if (report.revision !== undefined && report.revision <= (one.part.revision ?? -1)) return false;
  if (report.outcome === 'succeeded' && report.revision !== undefined) return false;
  if (one.part.end || report.outcome === 'succeeded') return isAwaited(queue, child, report.id);
  return isNewest(one, child);
}

/** Whether the child has this attempt, and a result of it could still count. */
export function isAwaited(queue: TaskQueue, child: string, id: string): boolean {
  const one = queue.find(id);
  const attempts = one ? attemptsOf(one.part) : [];
  return attempts.some((had) => had.child === child && had.attempt === one?.attempt);
}

/**
 * Tells the child that it can forget a report. The child keeps a report that it may still replace,
 * for as long as the replacement would count.
 */
export function acknowledge(
  queue: TaskQueue,
  child: string,
  { id, outcome, revision }: TaskReport,
  orders: OrdersForChild,
): void {
  if (revision === undefined) {
    if (outcome !== undefined) orders.recorded.push(id);
  } else if (!isAwaited(queue, child, id)) orders.stop.push(id);
}

type FoundAttempt = PartOfRun & { readonly attempt: number };

function isNewest({ attempt, part }: FoundAttempt, child: string): boolean {
  return part.child === child && part.attempt === attempt;
}

function recordReport(context: TaskStepContext, child: string, report: TaskReport): void {
  const { changes, queue } = context;
  const one = queue.find(report.id);
  if (one && countsReport(queue, child, report)) {
    const declared = queue.workOf(one.run).rules.outputs;
    for (const { outputs = [] } of report.places ?? [report])
      for (const [at, { sha256 }] of outputs.entries())
        if (declared[at]?.ttl !== undefined) context.store.objects.noteExpiring(sha256);
    if (one.part.end) recordLate(context, one, child, report);
    else recordResult(context, one, child, report);
  }
  if (report.revision !== undefined) changes.revised.push(report.id);
  acknowledge(queue, child, report, changes.ordersFor(child));
}

/** Records the result of an overdue part, which is not retried because its deadline has passed. */
function recordLate(context: TaskStepContext, one: PartOfRun, child: string, report: TaskReport) {
  const problem = store(context, one.run, child, report);
  const result: TaskReport =
    problem === null ? report : { ...report, outcome: 'failed', reason: problem };
  const { outcome: reported = 'missed' } = result;
  const outcome = reported === 'pending' || reported === 'returned' ? 'missed' : reported;
  const reason = result.reason ?? (outcome === 'missed' ? one.part.end?.reason : undefined);
  // A child that has lost the attempt does not invalidate the results that it reported earlier.
  const places = result.places ?? (outcome === 'missed' ? one.part.end?.places : undefined);
  const state = STATE_OF_OUTCOME[outcome];
  const ended = endOf(context, state, child, { ...result, outcome, reason, places });
  context.queue.revise(one, ended, report.revision, context.changes);
  context.queue.removeLargeRuns(context.changes);
}

function recordResult(
  context: TaskStepContext,
  one: FoundAttempt,
  child: string,
  report: TaskReport,
) {
  const { changes, queue } = context;
  switch (report.outcome) {
    case 'pending':
      store(context, one.run, child, report); // of nodes that have succeeded
      queue.setProgress(one, report, changes);
      return;
    case 'missed': {
      const problem = store(context, one.run, child, report);
      if (problem === null) end(context, one, 'MISSED', child, report);
      else end(context, one, 'FAILED', child, { ...report, outcome: 'failed', reason: problem });
      return;
    }
    case 'succeeded': {
      const problem = store(context, one.run, child, report);
      if (problem === null) end(context, one, 'SUCCEEDED', child, report);
      else if (isNewest(one, child))
        failed(context, one, child, { ...report, outcome: 'failed', reason: problem });
      return;
    }
    case 'failed':
      store(context, one.run, child, report); // of nodes that have succeeded
      failed(context, one, child, report);
      return;
    case 'timedOut':
      failed(context, one, child, report);
      return;
    case 'interrupted':
      interrupted(context, one, report.reason ?? 'interrupted');
      return;
    case 'refused':
      refusedBy(context, one, child, report.reason ?? '');
      return;
    case 'returned':
      queue.queueAgain(one, changes);
      return;
    case undefined:
      return;
    default:
      unreachable(report.outcome);
  }
}

/**
 * Stores a result's output files as objects, and returns the reason if that fails. Skips runs
 * leased by the parent, because the parent stores their files.
 */
function store(context: TaskStepContext, run: TaskRun, child: string, report: TaskReport) {
  const { atMs, queue, quotas, store: objects } = context;
  return run.isOfParent
    ? null
    : storeOutputs(objects, queue.workOf(run).rules, child, report, { atMs, quotas });
}

/** Keeps only as much of the reasons as the part's result could show (ADR 0021). */
function refusedBy(context: TaskStepContext, one: PartOfRun, child: string, reason: string): void {
  const { part } = one;
  const earlier = Object.values(part.refusals ?? {});
  if (earlier.length + 1 >= taskLimits.taskRefusals) {
    const text = `${earlier.length + 1} attempts were refused, the last one by ${child}: ${reason}`;
    giveUp(context, one, { outcome: 'refused', reason: reportedReason(text) });
    return;
  }
  const length = earlier.reduce((sum, why) => sum + why.length, reason.length);
  part.refusals = { ...part.refusals, [child]: length > limits.reasonLength ? '...' : reason };
  context.queue.queueAgain(one, context.changes);
}

function clamp(value: number, least: number, most: number): number {
  return Math.max(least, Math.min(value, most));
}

function failed(context: TaskStepContext, one: PartOfRun, child: string, report: TaskReport): void {
  const { atMs, changes, queue } = context;
  const { retries } = queue.workOf(one.run).rules;
  const { part } = one;
  const failures = (part.failures ?? 0) + clamp(report.failures ?? 1, 1, retries + 1);
  part.failures = failures;
  if (failures > retries)
    end(context, one, report.outcome === 'timedOut' ? 'TIMED_OUT' : 'FAILED', child, report);
  else queue.pause(one, atMs + retryBackOffMs(queue, one), changes);
}

/** The back-off after the part's latest failure. */
export function retryBackOffMs(queue: TaskQueue, { part, run }: PartOfRun): number {
  const { retryAfter } = queue.workOf(run).rules;
  return backOffMs((part.failures ?? 1) - 1, retryAfter, RETRY_BACK_OFF_MAX_MS);
}

function interrupted(context: TaskStepContext, one: PartOfRun, reason: string): void {
  const { atMs, changes, queue } = context;
  const { part } = one;
  part.interruptions = (part.interruptions ?? 0) + 1;
  if (part.interruptions < INTERRUPTIONS_MAX) queue.queueAgain(one, changes);
  else {
    const text = `${part.interruptions} attempts were interrupted, the last one because ${reason}`;
    queue.end(one, { state: 'FAILED', atMs, reason: text }, changes);
  }
}

function end(
  context: TaskStepContext,
  one: PartOfRun,
  state: EndState,
  child: string,
  report: TaskReport,
): void {
  const { id, revision } = report;
  const overdue = revision === undefined ? undefined : child;
  const kept = { id, overdue, revision };
  context.queue.end(one, endOf(context, state, child, report), context.changes, kept);
}

function endOf(
  { atMs }: TaskStepContext,
  state: EndState,
  child: string,
  report: TaskReport,
): PartEnd {
  const { exitCode, node, outcome, output, outputs, places, reason } = report;
  const ranMs = report.ranMs && clamp(report.ranMs, 0, RAN_MAX_MS);
  const path = node === undefined ? child : `${child}/${node}`;
  return { outcome, exitCode, reason, output, outputs, places, ranMs, state, atMs, node: path };
}
