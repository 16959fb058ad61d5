import type { CommandEntry } from '../../../cli/command-list.ts';

export const MICRO_CLOUD_COMMANDS: readonly CommandEntry[] = [
  {
    name: 'query',
    group: 'Inspect:',
    summary: 'list the free nodes that match a selector',
    load: () => import('./query.ts'),
  },
  {
    name: 'topology',
    group: 'Deploy:',
    summary: 'promote or revert the canaries of a topology',
    load: () => import('./topology.ts'),
  },
];
