import { namespaceOf } from '../../../../../core/base/namespaces.ts';
import type { ResourceKind } from '../../../../../core/kinds/kind.ts';
import { withRelativeNames } from '../../../../../core/kinds/references.ts';
import { sinceOfSpec } from '../../../../../core/model/protocol-version.ts';
import type { ResourceRecord } from '../../../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../../../core/orchestrator/state/state.ts';
import { runView } from '../../run-views.ts';
import type { DeclaredTask } from '../../task.ts';
import { workOf } from '../../task.ts';
import { TaskQueue } from '../../task-queue.ts';
import { taskColumns } from './columns.ts';
import { type TaskView, taskSchema, taskViewSchema } from './schema.ts';

const KIND = 'Task';

export const taskKind: ResourceKind<DeclaredTask, TaskView> = {
  kind: KIND,
  since: 1,
  sinceOfSpec: (spec) => sinceOfSpec(workOf(spec).program),
  singular: 'task',
  plural: 'tasks',
  short: [],
  permissions: { read: 'tasks.read', write: 'tasks.write' },
  isNamespaced: true,
  summary: 'programs that run to completion: on request, on a schedule, or after other tasks',
  schema: taskSchema,
  viewSchema: taskViewSchema,
  columns: taskColumns,
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views: ({ state }) => state.resourcesOf(KIND).map((record) => taskView(record, state)),
  view(name, { state }) {
    const record = state.resource(KIND, name);
    return record ? taskView(record, state) : null;
  },
  impact: () => [],
};

function taskView(
  { createdAtMs, labels, name, spec, updatedAtMs }: ResourceRecord,
  state: OrchestratorState,
): TaskView {
  const tasks = state.part(TaskQueue);
  const run = tasks.lastRunOf(name);
  const last = run && runView(run);
  return {
    name,
    labels,
    createdAtMs,
    updatedAtMs,
    lastRun: last ? { id: last.id, state: last.state, createdAtMs: last.createdAtMs } : null,
    // Parsed when it was applied.
    spec: withRelativeNames(KIND, spec as DeclaredTask, namespaceOf(name)),
  };
}
