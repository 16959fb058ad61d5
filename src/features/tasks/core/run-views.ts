/** Builds the read-only views of task runs that the API returns. */

import { resultsOfPlaces } from './parent-reports.ts';
import { attemptId, type PartRecord, STATE_OF_OUTCOME, type TaskRun } from './records.ts';
import type { PartView, RunSelection, RunView } from './run-view.ts';
import type { StoppedAttempt } from './stopped-runs.ts';
import type { TaskState } from './task.ts';
import type { TaskQueue } from './task-queue.ts';

/** A run takes the first state in this list that any of its parts is in. */
const WORST_FIRST: readonly TaskState[] = [
  'RUNNING',
  'QUEUED',
  'FAILED',
  'TIMED_OUT',
  'MISSED',
  'CANCELLED',
  'SUCCEEDED',
];

export function runViews(queue: TaskQueue, selection: RunSelection): RunView[] {
  const { after = '', limit, newest, task } = selection;
  return [...queue.runs.values()]
    .filter(({ id, name }) => id > after && (task === undefined || name === task))
    .filter(({ id }) => selection.isIncluded?.(id) ?? true)
    .sort(newest ? (a, b) => b.number - a.number : (a, b) => (a.id < b.id ? -1 : 1))
    .slice(0, limit)
    .map(runView);
}

export function runView(run: TaskRun): RunView {
  const { createdAtMs, endedAtMs, id, name, parts } = run;
  const states = new Set(parts.map(stateOfPart));
  return {
    id,
    name,
    state: WORST_FIRST.find((state) => states.has(state)) ?? 'QUEUED',
    createdAtMs,
    endedAtMs: endedAtMs ?? null,
    parts: parts.flatMap((part, index) => {
      const attempt = attemptId({ run, part, index });
      if (part.isExcluded) return [];
      if (!(part.end ?? part.progress)?.places) return partView(part, attempt);
      const places = placeViews(part, attempt);
      // The cluster has failed although none of its nodes has, if its output files were refused.
      const isExplained = places.some(({ state }) => state === 'FAILED' || state === 'TIMED_OUT');
      return part.end?.state === 'FAILED' && !isExplained
        ? [...places, partView(part, attempt)]
        : places;
    }),
  };
}

function stateOfPart({ child, end }: PartRecord): TaskState {
  return end?.state ?? (child === undefined ? 'QUEUED' : 'RUNNING');
}

/** Returns one view per node for a part that a cluster has run on several nodes. */
function placeViews(part: PartRecord, id: string): PartView[] {
  return resultsOfPlaces([part]).map((result) => {
    const { exitCode = null, node = '', outcome, output = '', ranMs = null, reason } = result;
    const isOpen = outcome === undefined || outcome === 'pending';
    const isWaiting = isOpen && !part.end && (outcome === 'pending' || part.wait !== undefined);
    const openState = part.end?.state ?? (outcome === 'pending' ? 'QUEUED' : 'RUNNING');
    return {
      id,
      state: isOpen ? openState : STATE_OF_OUTCOME[outcome],
      reason: reason ?? (isOpen ? part.wait?.reason : undefined) ?? '',
      node,
      isWaiting: isWaiting || undefined,
      attempt: part.attempt,
      exitCode,
      output,
      ranMs,
    };
  });
}

function partView(part: PartRecord, id: string): PartView {
  const { attempt, child, end, failures, isCluster, pausedUntilMs, place, wait } = part;
  const pause =
    pausedUntilMs === undefined
      ? ''
      : `it failed ${failures === 1 ? 'once' : `${failures} times`}; retrying`;
  return {
    id,
    state: stateOfPart(part),
    reason: end?.reason ?? wait?.reason ?? pause,
    node: end?.node ?? child ?? place ?? '',
    isCluster: end ? undefined : isCluster,
    isWaiting: wait && true,
    attempt,
    exitCode: end?.exitCode ?? null,
    output: end?.output ?? '',
    ranMs: end?.ranMs ?? null,
  };
}

export interface TaskOutput {
  /** The child that has the output, or null if no child has started the task. */
  readonly child: string | null;
  /** The attempt's id at that child. */
  readonly attempt: string;
  /** The path from this child to the node, if the child is a cluster and the task has ended. */
  readonly node: string | undefined;
}

/** The latest attempt of each part that has started, with each node that has run it. */
export function startedAttempts(run: TaskRun): StoppedAttempt[] {
  return runView(run)
    .parts.filter(({ attempt, node }) => attempt > 0 && node !== '')
    .map(({ id, node }) => ({ attempt: id, node }));
}

/**
 * Locates the outputs of a run or an attempt, of which an unknown `id` has none. `id` can be
 * either, because a cluster stores each attempt from its parent as a run.
 */
export function taskToRead(queue: TaskQueue, id: string): TaskOutput[] {
  const run = queue.runs.get(id);
  const started = run ? startedAttempts(run) : queue.stopped.find(id);
  if (started.length > 0) return started.map(({ attempt, node }) => outputOn(node, attempt));
  const part = run?.parts[0];
  const found = run && part ? { run, part, index: 0, attempt: part.attempt } : queue.find(id);
  if (!found) return [];
  const { child, end } = found.part;
  return [outputOn(child ?? end?.node ?? '', attemptId(found, found.attempt))];
}

/**
 * Locates the output of an attempt that ran on `node`, which is a child's name or the path from
 * this orchestrator to the node.
 */
export function outputOn(node: string, attempt: string): TaskOutput {
  const [child = '', ...rest] = node.split('/');
  return { child: child || null, attempt, node: rest.join('/') || undefined };
}
