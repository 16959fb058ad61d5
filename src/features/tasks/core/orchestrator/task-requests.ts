/**
 * Starts runs: for clients, at the times of schedules, and after other tasks. A run has the configs
 * and secrets of the moment when it was started.
 */

import { must } from '../../../../core/base/assert.ts';
import { limits } from '../../../../core/base/limits/limits.ts';
import { namespaceOfId, namespaceOfKey } from '../../../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../../../core/base/result.ts';
import type { RequestRefusal } from '../../../../core/model/requests.ts';
import { mayUse } from '../../../../core/model/spec/sharing.ts';
import type { RequestOf } from '../../../../core/orchestrator/requests/request-handler.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../../../core/orchestrator/state/changes.ts';
import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { quotaOf } from '../../../../core/quotas/namespace-use.ts';
import {
  explainMissing,
  explainOversized,
  missingContents,
  withContents,
} from '../../../../services/reconcile/core/contents.ts';
import { isConfidential } from '../../../../services/scheduling/core/confidential.ts';
import { ObjectTable } from '../../../artifacts/core/object-table.ts';
import { TaskChanges } from '../changes.ts';
import { taskLimits } from '../limits.ts';
import type { TaskRun } from '../records.ts';
import { findDisplacedRuns, RunSizes } from '../run-sizes.ts';
import { type DeclaredTask, workOf } from '../task.ts';
import type { TaskWork } from '../task-messages.ts';
import { type NewRun, TaskQueue } from '../task-queue.ts';
import type { RunRequest } from './requests.ts';
import { traceRuns } from './run-traces.ts';

type Refusable<T> = Result<T, RequestRefusal>;
/** Lets the runs of one request share a work, instead of each getting a copy of its configs. */
type CompleteWorks = Map<string, TaskWork>;

export const submitRuns: RequestHandler<'submitRuns'> = (state, { runs, works }, changes, atMs) => {
  const tasks = state.part(TaskQueue);
  const added = runs.filter(({ id }) => !tasks.runs.has(id));
  const name = runs.length === 1 ? (runs[0]?.id ?? '') : `${runs.length} runs`;
  if (added.length === 0) return ok({ effect: 'unchanged', name });
  if (tasks.open + added.length > taskLimits.taskRuns)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${taskLimits.taskRuns} unfinished runs; there are already ${tasks.open}`,
    );
  const prepared: NewRun[] = [];
  const completeWorks: CompleteWorks = new Map();
  const sizes = new RunSizes();
  let parts = tasks.waiting.size + tasks.parked.size;
  for (const request of added) {
    const run = prepareRun(state, request, works, completeWorks, atMs);
    if (!run.ok) return run;
    // Stop early, because preparing a thousand large runs would take seconds.
    const tooLarge = sizes.add(run.value, run.value.work);
    if (tooLarge) return refused(tooLarge);
    prepared.push(changes.trace ? { ...run.value, trace: changes.trace } : run.value);
    const { parallel } = run.value.work.rules;
    parts += typeof parallel === 'number' ? parallel : 1;
  }
  if (parts > taskLimits.taskRuns)
    return refuseRequest('limit_reached', `at most ${taskLimits.taskRuns} run parts can be queued`);
  const refusal = addRuns(state, prepared, changes, atMs);
  if (refusal) return refused(refusal);
  noteTasks(prepared, changes);
  traceRuns(state, changes);
  return ok({ effect: 'created', name });
};

/** Adds all of the runs, or none of them (tasks/bounded-works). */
function addRuns(
  state: OrchestratorState,
  runs: readonly NewRun[],
  changes: Changes,
  atMs: number,
): RequestRefusal | null {
  const tasks = state.part(TaskQueue);
  const displaced = findDisplacedRuns(state, runs);
  if (!displaced.ok) return displaced.error;
  for (const run of displaced.value) tasks.remove(run, changes.part(TaskChanges));
  for (const run of runs) tasks.add(run, atMs, changes.part(TaskChanges));
  return null;
}

/** Stops the run's processes without undoing what they have done so far. */
export const cancelRun: RequestHandler<'cancelRun'> = (state, { id }, changes, atMs) => {
  const run = state.part(TaskQueue).runs.get(id);
  if (!run) return refuseRequest('not_found', `run ${id}`);
  if (run.endedAtMs !== undefined && run.parts.every(({ overdue }) => overdue === undefined))
    return ok({ effect: 'unchanged', name: id });
  state.part(TaskQueue).cancel(run, atMs, changes.part(TaskChanges));
  traceRuns(state, changes);
  return ok({ effect: 'changed', name: id });
};

/**
 * Starts the tasks that were waiting for the tasks that have just succeeded. Those beyond the limit
 * are deferred, and get a `begin` step in a later entry (tasks/bounded-starts).
 */
export function startFollowers(state: OrchestratorState, changes: Changes, atMs: number): void {
  const { triggers } = state.part(TaskQueue);
  let started = 0;
  for (const succeeded of changes.part(TaskChanges).succeeded)
    for (const { name, spec } of state.resourcesOf('Task')) {
      const isDue = triggers.succeeded(name, (spec as DeclaredTask).after, succeeded);
      if (!isDue || started >= taskLimits.taskStarts) continue;
      started += 1;
      startFollower(state, name, changes, atMs);
    }
}

function startFollower(state: OrchestratorState, name: string, changes: Changes, atMs: number) {
  state.part(TaskQueue).triggers.followerStarted(name);
  startDeclared(state, name, changes, atMs);
}

/** Starts a deferred follower, or a task whose schedule is due. */
export function startScheduled(
  state: OrchestratorState,
  name: string,
  changes: Changes,
  atMs: number,
): void {
  const declared = state.resource('Task', name)?.spec as DeclaredTask | undefined;
  if (declared && state.part(TaskQueue).triggers.haveAllSucceeded(name, declared.after)) {
    startFollower(state, name, changes, atMs);
    return;
  }
  if (!declared?.schedule) return;
  state.part(TaskQueue).triggers.scheduleHandled(name, atMs);
  const { overlap } = declared.schedule;
  const open = overlap === 'queue' ? [] : state.part(TaskQueue).openRunsOf(name);
  const series = overlap === 'queue' || typeof declared.parallel === 'number' ? undefined : name;
  if (overlap === 'skip' && open.some((run) => series === undefined || isOnSchedule(run))) {
    changes.event(`task/${name}`, 'not started: its previous run has not finished', 'warning');
    return;
  }
  if (overlap === 'replace')
    for (const run of open) state.part(TaskQueue).cancel(run, atMs, changes.part(TaskChanges));
  startDeclared(state, name, changes, atMs, series);
}

/** Whether the run is still busy at a place that it has never had to wait for. */
function isOnSchedule({ parts }: TaskRun): boolean {
  return (
    parts.length === 0 || parts.some(({ end, isDelayed, isHeld }) => !end && !isDelayed && !isHeld)
  );
}

function startDeclared(
  state: OrchestratorState,
  task: string,
  changes: Changes,
  atMs: number,
  series?: string,
): void {
  const request = { id: state.part(TaskQueue).newRunId(task), name: task };
  const refusal = findQueueRefusal(state, { type: 'submitRuns', runs: [request], works: [] });
  const run = refusal ? refused(refusal) : prepareRun(state, request, [], new Map(), atMs);
  const tasks = state.part(TaskQueue);
  let problem = run.ok ? 'limit' : run.error.what;
  if (run.ok && tasks.open < taskLimits.taskRuns)
    problem = addRuns(state, [{ ...run.value, series }], changes, atMs)?.what ?? '';
  if (problem !== '') changes.event(`task/${task}`, `not started: ${problem}`, 'warning');
  changes.changedResources.add(`Task/${task}`);
}

function prepareRun(
  state: OrchestratorState,
  request: RunRequest,
  works: readonly TaskWork[],
  completeWorks: CompleteWorks,
  atMs: number,
): Refusable<NewRun> {
  const { id, name, parameters = {} } = request;
  const complete = (run: NewRun): Refusable<NewRun> => {
    const key = `${namespaceOfId(id)}/${request.work ?? `task ${name}`}`;
    const known = completeWorks.get(key);
    if (known) return ok({ ...run, work: known });
    const result = withCurrentContents(state, run, atMs);
    if (result.ok) completeWorks.set(key, result.value.work);
    return result;
  };
  if (request.work !== undefined)
    return complete({ id, name, work: must(works[request.work], 'a work') });
  const record = state.resource('Task', name);
  if (!record) return refuse('not_found', `task ${name}`);
  const spec = record.spec as DeclaredTask;
  const unknown = Object.keys(parameters).find((key) => !Object.hasOwn(spec.parameters, key));
  if (unknown !== undefined) return refuse('conflict', `task ${name} has no parameter ${unknown}`);
  const env: Record<string, string> = {};
  for (const [key, fallback] of Object.entries(spec.parameters)) {
    const value = parameters[key] ?? fallback;
    if (value === null) return refuse('conflict', `task ${name} needs the parameter ${key}`);
    env[key] = value;
  }
  return complete({ id, name, isDeclared: true, work: workOfTask(record), env });
}

const declaredWorks = new WeakMap<ResourceRecord, TaskWork>();

function workOfTask(record: ResourceRecord): TaskWork {
  const known = declaredWorks.get(record);
  if (known) return known;
  const work = workOf(record.spec as DeclaredTask);
  declaredWorks.set(record, work);
  return work;
}

function withCurrentContents(
  state: OrchestratorState,
  run: NewRun,
  atMs: number,
): Refusable<NewRun> {
  const { program } = run.work;
  const namespace = namespaceOfId(run.id);
  const missing = missingContents(state, program, namespace);
  if (missing.length > 0) return refuse('conflict', explainMissing(`run ${run.id}`, missing));
  const oversized = explainOversized(state, program, { namespace, user: `run ${run.id}` });
  if (oversized) return refuse('conflict', oversized);
  const filled = withContents(state, program, namespace);
  const isMarked = run.work.rules.select !== undefined && isConfidential(state, filled, program);
  const complete = isMarked ? { ...filled, isConfidential: true as const } : filled;
  const { inputs } = run.work.rules;
  if (complete === program && inputs.length === 0) return ok(run);
  const blobs = [...(complete.blobs ?? [])];
  for (const { object: key, path } of inputs) {
    const object = state.part(ObjectTable).getAt(key, atMs);
    if (!object || !mayUse(namespace, namespaceOfKey(key), object))
      return refuse(
        'conflict',
        `run ${run.id} needs the object ${key}, which does not exist or is not shared`,
      );
    const { bytes, sha256, ttlMs, updatedAtMs } = object;
    const expiry = ttlMs !== undefined && { expiresInMs: updatedAtMs + ttlMs - atMs };
    blobs.push({ name: key, path, sha256, bytes, folder: false, ...expiry });
  }
  const work = {
    program: blobs.length === 0 ? complete : { ...complete, blobs },
    rules: { ...run.work.rules, inputs: [] },
  };
  return ok({ ...run, work });
}

function refuse(code: RequestRefusal['code'], what: string): Refusable<never> {
  return refused({ code, what, details: [] });
}

/** Marks the declared tasks of these runs as changed, because a task's view shows its last run. */
function noteTasks(runs: readonly NewRun[], changes: Changes): void {
  for (const { isDeclared, name } of runs)
    if (isDeclared) changes.changedResources.add(`Task/${name}`);
}

/**
 * Refuses runs that would leave a namespace with a quota with too many waiting parts. Tasks over
 * the quota wait in the queue, and must not fill it for all other namespaces.
 */
export function findQueueRefusal(
  state: OrchestratorState,
  { runs, works }: RequestOf<'submitRuns'>,
): RequestRefusal | null {
  const added = new Map<string, number>();
  for (const { id, name, work } of runs) {
    const namespace = namespaceOfId(id);
    if (!quotaOf(state, namespace) || state.part(TaskQueue).runs.has(id)) continue;
    const rules = work === undefined ? state.resource('Task', name)?.spec : works[work]?.rules;
    const { parallel } = (rules ?? {}) as { readonly parallel?: unknown };
    added.set(namespace, (added.get(namespace) ?? 0) + (Number(parallel) || 1));
  }
  const { parked, waiting } = state.part(TaskQueue);
  for (const [namespace, parts] of added)
    if (waiting.countIn(namespace) + parked.countIn(namespace) + parts > limits.quotaWaitingParts) {
      const what = `at most ${limits.quotaWaitingParts} run parts can be queued in namespace ${namespace}`;
      return { code: 'limit_reached', what, details: [] };
    }
  return null;
}
