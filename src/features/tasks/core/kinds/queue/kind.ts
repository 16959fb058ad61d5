import { type ResourceKind, viewsFromRules } from '../../../../../core/kinds/kind.ts';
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
  ...viewsFromRules<QueueView>(KIND),
};
