import type { CommandEntry } from '../../../cli/command-list.ts';

export const AUDIT_COMMANDS: readonly CommandEntry[] = [
  {
    name: 'audit',
    group: 'Inspect:',
    summary: 'show who changed what, and verify it',
    load: () => import('./audit.ts'),
  },
];
