import type { CommandEntry } from '../../../cli/command-list.ts';

export const ARTIFACT_COMMANDS: readonly CommandEntry[] = [
  {
    name: 'artifact',
    group: 'Deploy:',
    summary: 'upload files and folders for services and tasks',
    load: () => import('./artifact.ts'),
  },
  {
    name: 'object',
    group: 'Deploy:',
    summary: 'store named values that change',
    load: () => import('./object.ts'),
  },
];
