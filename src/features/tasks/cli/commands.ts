import type { CommandEntry } from '../../../cli/command-list.ts';

export const TASK_COMMANDS: readonly CommandEntry[] = [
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
];
