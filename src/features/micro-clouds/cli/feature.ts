import type { CliFeature } from '../../../cli/feature.ts';
import type { TopologyView } from '../core/kinds/topology/schema.ts';

export const microCloudCli: CliFeature = {
  commands: [
    {
      name: 'query',
      group: 'Inspect:',
      summary: 'list the free nodes that match a selector',
      load: () => import('./query.ts'),
    },
    {
      name: 'topology',
      group: 'Deploy:',
      summary: 'promote or revert canaries, or check formations',
      load: () => import('./topology.ts'),
    },
  ],
  statusPart: async (client, context) =>
    (await import('../../../cli/failed-resources.ts')).readFailed<TopologyView>(
      client,
      context,
      { kind: 'topology', field: 'failedTopologies', title: 'Failed topologies' },
      ({ phase, reason }) => (phase === 'FAILED' ? reason || 'failed' : ''),
    ),
  listings: [
    {
      kind: 'operation',
      short: ['op'],
      readPermission: 'topologies.read',
      load: () => import('./operation-listing.ts'),
    },
  ],
  resources: [
    {
      kind: 'topology',
      deleteOptions: {
        cascade: 'also dissolve their clusters (default)',
        orphan: 'leave their clusters running',
        stop: "stop their clusters' workloads instead of moving them",
        force: "delete even if a cluster runs its own users' services",
      },
      deleteExamples: ['tendril delete topology milan --orphan'],
      load: () => import('./topology-hooks.ts'),
    },
  ],
};
