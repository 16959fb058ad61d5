import type { ResourceKind } from '../../../../../core/kinds/kind.ts';
import type { ResourceRecord } from '../../../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../../../core/orchestrator/state/state.ts';
import { TaskQueue } from '../../task-queue.ts';
import { queueColumns } from './columns.ts';
import { type QueueSpec, type QueueView, queueSchema, queueViewSchema } from './schema.ts';

const KIND = 'Queue';

export const queueKind: ResourceKind<QueueSpec, QueueView> = {
  kind: KIND,
  since: 1,
  singular: 'queue',
  plural: 'queues',
  short: [],
  permissions: { read: 'tasks.read', write: 'tasks.write' },
  isNamespaced: true,
  summary: 'queues for waiting tasks, each with its own ordering',
  schema: queueSchema,
  viewSchema: queueViewSchema,
  columns: queueColumns,
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views: ({ state }) => state.resourcesOf(KIND).map((record) => queueView(record, state)),
  view(name, { state }) {
    const record = state.resource(KIND, name);
    return record ? queueView(record, state) : null;
  },
  impact: () => [],
};

function queueView(
  { createdAtMs, labels, name, spec, updatedAtMs }: ResourceRecord,
  state: OrchestratorState,
): QueueView {
  const tasks = state.part(TaskQueue);
  const waiting = tasks.countWaitingIn(name);
  // Parsed when it was applied.
  return { name, labels, createdAtMs, updatedAtMs, waiting, spec: spec as QueueSpec };
}
