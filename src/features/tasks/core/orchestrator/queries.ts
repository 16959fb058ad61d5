/** What the kernel's rules need to know about tasks and their runs. */
import { scopeOfRun } from '../../../../core/access/scopes.ts';
import { blobOf } from '../../../../core/model/spec/artifact.ts';
import type { StateQueries } from '../../../../core/orchestrator/state/queries.ts';
import { resourcesUsedBy } from '../../../../services/reconcile/core/contents.ts';
import { hostAccessOfTask, specOfTask } from '../host-access.ts';
import { resultsOfPlaces } from '../parent-reports.ts';
import { attemptId } from '../records.ts';
import { type DeclaredTask, workOf } from '../task.ts';
import { TaskQueue } from '../task-queue.ts';

export const taskQueries: StateQueries = {
  declaredPrograms: (state) =>
    state.resourcesOf('Task').map(({ name, spec }) => ({
      singular: 'task',
      name,
      // The cast is safe: the spec was parsed when it was applied.
      resources: resourcesUsedBy(spec as DeclaredTask),
      access: hostAccessOfTask(workOf(spec as DeclaredTask)),
      spec: specOfTask(workOf(spec as DeclaredTask)),
    })),

  programsOn(state, child) {
    const tasks = state.part(TaskQueue);
    const overdue = [...tasks.overdue.values()].filter(({ part }) => part.overdue === child);
    return [...tasks.leases.of(child).parts.values(), ...overdue].map((one) => ({
      id: attemptId(one),
      scope: scopeOfRun(one.run.id),
      spec: tasks.workOf(one.run).program,
    }));
  },

  *blobsInUse(state) {
    const tasks = state.part(TaskQueue);
    const needed = new Set([...tasks.overdue.values()].map(({ run }) => run.work));
    for (const { endedAtMs, isOfParent, parts, work } of tasks.runs.values()) {
      if (endedAtMs === undefined) needed.add(work);
      // Keep the output files of the parent's runs, because the parent has not fetched them yet.
      if (isOfParent)
        for (const { outputs = [] } of resultsOfPlaces(parts)) yield* outputs.map(blobOf);
    }
    for (const { number, program } of tasks.works())
      for (const blob of program.blobs ?? [])
        if (needed.has(number) || blob.expiresInMs === undefined) yield blob;
  },

  failedTasks: (state) =>
    state.resourcesOf('Task').flatMap(({ name }) => {
      const run = state.part(TaskQueue).lastRunOf(name);
      const { end } =
        run?.parts.find(
          (part) => part.end?.state === 'FAILED' || part.end?.state === 'TIMED_OUT',
        ) ?? {};
      return run && end ? { name, run: run.id, reason: end.reason ?? '', atMs: end.atMs } : [];
    }),

  runningTasks: (state) =>
    state.resourcesOf('Task').flatMap(({ name }) => {
      const run = state.part(TaskQueue).lastRunOf(name);
      return run && run.endedAtMs === undefined ? name : [];
    }),

  useIn: (state, namespace) => state.part(TaskQueue).leases.useOf(namespace),

  workIn: (state, namespace) =>
    [...state.part(TaskQueue).runs.values()].flatMap(({ endedAtMs, id }) => {
      const scope = scopeOfRun(id);
      const isInside = scope.level === 0 && scope.namespace === namespace;
      return endedAtMs === undefined && isInside ? `run ${id}` : [];
    }),
};
