import { progressForNodes } from '../../orchestrator/children/node-contents.ts';
import type { ResourceRecord } from '../../orchestrator/state/records.ts';
import type { ViewContext } from '../../orchestrator/views/views.ts';
import type { ResourceKind } from '../kind.ts';
import { configColumns } from './columns.ts';
import { listUsers } from './rules.ts';
import { type ConfigSpec, type ConfigView, configSchema, configViewSchema } from './schema.ts';

export const configKind: ResourceKind<ConfigSpec, ConfigView> = {
  kind: 'Config',
  since: 1,
  singular: 'config',
  plural: 'configs',
  short: ['cfg'],
  permissions: { read: 'configs.read', write: 'configs.write' },
  isNamespaced: true,
  summary: 'named values that services use as environment variables or files',
  schema: configSchema,
  viewSchema: configViewSchema,
  columns: configColumns,
  keysField: 'data',
  applyRequest: ({ name, labels, spec }) => ({
    type: 'applyResource',
    kind: 'Config',
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: 'Config', name }),
  views: (context) =>
    context.state.resourcesOf('Config').map((record) => configView(record, context)),
  view(name, context) {
    const record = context.state.resource('Config', name);
    return record ? configView(record, context) : null;
  },
};

function configView(record: ResourceRecord, context: ViewContext): ConfigView {
  const { name, labels, spec, createdAtMs, updatedAtMs } = record;
  const progress = progressForNodes(record, context);
  const usedBy = listUsers(context.state, `Config/${name}`);
  // The cast is safe: the spec was parsed when it was applied.
  return { name, labels, createdAtMs, updatedAtMs, usedBy, progress, spec: spec as ConfigSpec };
}
