import { scopeOfRun } from '../../../../core/access/scopes.ts';
import type { OrchestratorFeature } from '../../../../core/orchestrator/feature.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { noteSentSecrets } from '../../../../services/sites/core/sent-secrets.ts';
import { ObjectTable } from '../../../artifacts/core/object-table.ts';
import { TaskChanges } from '../changes.ts';
import { queueRules } from '../kinds/queue/rules.ts';
import { taskRules } from '../kinds/task/rules.ts';
import { applyTaskStep, type BeginTask, type TaskStep } from '../steps.ts';
import type { TaskReport } from '../task-messages.ts';
import { TaskQueue } from '../task-queue.ts';
import { fitResults } from './peer-results.ts';
import { quotaLookup } from './quota-lookup.ts';
import { withPrograms } from './requests.ts';
import { traceRuns } from './run-traces.ts';
import { TaskController } from './task-controller.ts';
import { startFollowers, startScheduled } from './task-requests.ts';
import type { NextStart } from './task-schedules.ts';

export interface TaskTypes {
  /** Leases and results of tasks. */
  readonly command: { readonly type: 'tasks'; readonly steps: readonly (TaskStep | BeginTask)[] };
  /** The result of `fetchOutputs`. The report is a failure if the files cannot be stored. */
  readonly input: {
    readonly type: 'outputsFetched';
    readonly child: string;
    readonly report: TaskReport;
  };
  /**
   * Fetches the output files of a task. Its result is recorded only once a majority of the voters
   * has stored them.
   */
  readonly effect: {
    readonly type: 'fetchOutputs';
    readonly child: string;
    readonly report: TaskReport;
  };
  readonly init: {
    /** Computes the next start time of a schedule. If absent, scheduled tasks never start. */
    readonly nextStart?: NextStart | undefined;
  };
}

export const tasks: OrchestratorFeature<TaskTypes['command']> = {
  rules: { Queue: queueRules, Task: taskRules },
  commands: {
    tasks(state, { steps }, atMs, changes) {
      const quotas = quotaLookup(state);
      const store = { objects: state.part(ObjectTable), state };
      const context = {
        queue: state.part(TaskQueue),
        atMs,
        changes: changes.part(TaskChanges),
        store,
        quotas,
      };
      for (const step of steps) {
        if (step.do === 'begin') startScheduled(state, step.task, changes, atMs);
        else applyTaskStep(context, step);
        if (step.do === 'lease') noteLeasedSecrets(state, step.child, step.attempts);
      }
      startFollowers(state, changes, atMs);
      traceRuns(state, changes);
    },
  },
  fitPeerReport: fitResults,
  withSpecs(command, convert) {
    if (command.type !== 'tasks') return null;
    const steps = command.steps.map((step) =>
      step.do === 'obey'
        ? { ...step, orders: { ...step.orders, works: withPrograms(step.orders.works, convert) } }
        : step,
    );
    return { ...command, steps };
  },
  createController: (context) => new TaskController(context),
};

function noteLeasedSecrets(
  state: OrchestratorState,
  child: string,
  attempts: readonly string[],
): void {
  const member = state.children.get(child);
  if (member?.record.kind !== 'cluster') return;
  const queue = state.part(TaskQueue);
  for (const { part, run } of attempts.flatMap((id) => queue.find(id) ?? []))
    if (part.child === child)
      noteSentSecrets(state, member, queue.workOf(run).program, scopeOfRun(run.id).level);
}
