import { namespaceOf } from '../../../../../core/base/namespaces.ts';
import { type ResourceKind, viewsFromRules } from '../../../../../core/kinds/kind.ts';
import { sinceOfSpec } from '../../../../../core/model/protocol-version.ts';
import { previewContents } from '../../../../../services/reconcile/core/contents.ts';
import { warnOfLackingSites } from '../../../../../services/values/core/skipped-sites.ts';
import type { DeclaredTask } from '../../task.ts';
import { workOf } from '../../task.ts';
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
  isApplicationMember: true,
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
  ...viewsFromRules<TaskView>(KIND),
  warning: ({ name, spec }, { state }) =>
    warnOfLackingSites(state, previewContents(state, workOf(spec).program, namespaceOf(name))),
};
