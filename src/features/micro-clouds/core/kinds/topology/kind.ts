import { writtenDuration } from '../../../../../core/base/written-units.ts';
import { type ResourceKind, viewsFromRules } from '../../../../../core/kinds/kind.ts';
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
  applyAllRequest: (items) => ({ type: 'applyTopologies', items }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  ...viewsFromRules<TopologyView>(KIND),
  writtenSpec,
};

function writtenSpec({ regions, ...spec }: TopologySpec): object {
  const written = Object.entries(regions).map(([region, clusters]) => [
    region,
    Object.fromEntries(
      Object.entries(clusters).map(([name, { retention, ...cluster }]) => [
        name,
        { ...cluster, ...(retention !== undefined && { retention: writtenDuration(retention) }) },
      ]),
    ),
  ]);
  return { ...spec, regions: Object.fromEntries(written) };
}
