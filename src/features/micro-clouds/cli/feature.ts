import type { CliFeature } from '../../../cli/feature.ts';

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
