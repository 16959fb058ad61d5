import type { ResourceKind } from '../../../../../core/kinds/kind.ts';
import { topologyView } from '../../orchestrator/formation-views.ts';
import type { TopologySpec } from '../../topology.ts';
import { topologyColumns } from './columns.ts';
import { type TopologyView, topologySchema, topologyViewSchema } from './schema.ts';

const KIND = 'Topology';

export const topologyKind: ResourceKind<TopologySpec, TopologyView> = {
  kind: KIND,
  since: 1,
  singular: 'topology',
  plural: 'topologies',
  short: ['topo'],
  permissions: { read: 'topologies.read', write: 'topologies.write' },
  isNamespaced: true,
  summary: 'regions with clusters that are formed from free nodes',
  schema: topologySchema,
  viewSchema: topologyViewSchema,
  columns: topologyColumns,
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views: (context) =>
    context.state.resourcesOf(KIND).map((record) => topologyView(record, context)),
  view(name, context) {
    const record = context.state.resource(KIND, name);
    return record ? topologyView(record, context) : null;
  },
  impact: () => [],
};
