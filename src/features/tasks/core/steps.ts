/**
 * The leader's decisions about tasks, and how they change the queue. `applyTaskStep` rechecks each
 * decision and skips those that are no longer valid.
 */

import { unreachable } from '../../../core/base/assert.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import type { TaskChanges } from './changes.ts';
import { OWN_NODES, type PartOfRun, type RunPlaces, type TaskRun } from './records.ts';
import { type OutputsStore, storeOutputs } from './store-outputs.ts';
import type { EndState } from './task.ts';
import type { TaskOrders, TaskReport } from './task-messages.ts';
import { attemptsOf, type TaskQueue } from './task-queue.ts';
import { explainQuotaWait, type QuotaLookup } from './task-quotas.ts';

export type TaskStep =
  /** Leases parts to a child. `attempts` lists the ids of the new attempts. */
  | { readonly do: 'lease'; readonly child: string; readonly attempts: readonly string[] }
  | { readonly do: 'record'; readonly child: string; readonly reports: readonly TaskReport[] }
  /** Starts a run that has one part per place. The run fails if there are no places. */
  | ({ readonly do: 'place'; readonly run: string } & RunPlaces)
  /** Requeues the parts of these failed `attempts`, because their back-off has expired. */
  | { readonly do: 'resume'; readonly attempts: readonly string[] }
  /** The child has been silent for too long, so its parts are queued again. */
  | { readonly do: 'reclaim'; readonly child: string }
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

/** Starts a declared task whose schedule is due. */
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
export const RETRY_BACK_OFF_MAX_MS = 3_600_000;

export function applyTaskStep(context: TaskStepContext, step: TaskStep): void {
  const { changes, queue } = context;
  switch (step.do) {
    case 'lease':
      for (const id of step.attempts) {
        const one = queue.find(id);
        if (!one || !isWaiting(one) || one.attempt !== one.part.attempt + 1) continue;
        if (explainQuotaWait(context.quotas, one, queue.needOf(one)) === null)
          queue.lease(one, step.child, changes);
      }
      return;
    case 'record':
      for (const report of step.reports) recordReport(context, step.child, report);
      return;
    case 'resume':
      for (const id of step.attempts) {
        const one = queue.find(id);
        if (one && one.part.pausedUntilMs !== undefined) queue.queueAgain(one, changes);
      }
      return;
    case 'reclaim':
      for (const one of [...queue.leases.of(step.child).parts.values()]) {
        queue.reclaim(one);
        interrupted(context, one, `${step.child} was offline for too long`);
      }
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
  const reason = 'no node has the labels and the runtime that it needs';
  if (one) giveUp(context, one, { outcome: 'refused', reason });
}

/**
 * Applies the parent's task orders to this cluster's queue. Each attempt that the parent leases
 * becomes a local run.
 */
function applyOrders(
  { atMs, changes, queue }: TaskStepContext,
  { recorded, start, stop, works }: TaskOrders,
): void {
  for (const { env, id, name, work: number } of start) {
    const work = works.find((one) => one.number === number);
    if (work && !queue.runs.has(id))
      queue.add({ id, name, work, env, isOfParent: true }, atMs, changes);
  }
  for (const id of stop) {
    const run = queue.runs.get(id);
    if (!run?.isOfParent) continue;
    if (run.endedAtMs === undefined) queue.cancel(run, atMs, changes);
    queue.remove(run, changes);
  }
  for (const id of recorded) {
    const run = queue.runs.get(id);
    if (run?.isOfParent && run.endedAtMs !== undefined) queue.remove(run, changes);
  }
}

function isWaiting({ part }: PartOfRun): boolean {
  return part.end === undefined && part.child === undefined && part.pausedUntilMs === undefined;
}

/**
 * Whether the report changes anything. A success counts for any attempt that this child had, while
 * other outcomes only count for the latest attempt.
 */
export function countsReport(queue: TaskQueue, child: string, report: TaskReport): boolean {
  const one = queue.find(report.id);
  if (!one || one.part.end || report.outcome === undefined) return false;
  if (report.outcome !== 'succeeded') return isNewest(one, child);
  return attemptsOf(one.part).some((had) => had.child === child && had.attempt === one.attempt);
}

function isNewest({ attempt, part }: PartOfRun & { attempt: number }, child: string): boolean {
  return part.child === child && part.attempt === attempt;
}

function recordReport(context: TaskStepContext, child: string, report: TaskReport): void {
  const { changes, queue } = context;
  changes.ordersFor(child).recorded.push(report.id);
  const one = queue.find(report.id);
  if (!one || !countsReport(queue, child, report)) return;
  const { part } = one;
  switch (report.outcome) {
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
      part.refusals = { ...part.refusals, [child]: report.reason ?? '' };
      queue.queueAgain(one, changes);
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

function failed(context: TaskStepContext, one: PartOfRun, child: string, report: TaskReport): void {
  const { atMs, changes, queue } = context;
  const { retries, retryAfter } = queue.workOf(one.run).rules;
  const { part } = one;
  const failures = (part.failures ?? 0) + (report.failures ?? 1);
  part.failures = failures;
  if (failures > retries)
    end(context, one, report.outcome === 'timedOut' ? 'TIMED_OUT' : 'FAILED', child, report);
  else queue.pause(one, atMs + backOffMs(failures - 1, retryAfter, RETRY_BACK_OFF_MAX_MS), changes);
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
  { atMs, changes, queue }: TaskStepContext,
  one: PartOfRun,
  state: EndState,
  child: string,
  report: TaskReport,
): void {
  const { exitCode, node, outcome, output, outputs, places, ranMs, reason } = report;
  const path = node === undefined ? child : `${child}/${node}`;
  const result = { outcome, exitCode, reason, output, outputs, places, ranMs };
  queue.end(one, { ...result, state, atMs, node: path }, changes, report.id);
}
