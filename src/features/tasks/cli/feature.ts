import type { CliFeature } from '../../../cli/feature.ts';

export const taskCli: CliFeature = {
  commands: [
    {
      name: 'run',
      group: 'Deploy:',
      summary: 'run a command on a node, and show its output',
      load: () => import('./run.ts'),
    },
    {
      name: 'task',
      group: 'Deploy:',
      summary: 'run declared tasks; list, wait for and cancel runs',
      load: () => import('./task.ts'),
    },
  ],
  listings: [
    {
      kind: 'run',
      short: [],
      readPermission: 'tasks.read',
      hasNamespacedIds: true,
      insteadOfDelete: 'tendril task cancel RUN',
      load: () => import('./run-listing.ts'),
    },
  ],
};
