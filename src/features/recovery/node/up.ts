import type { UpFeature } from '../../../server/up/up-feature.ts';

export const recoveryInProcess: UpFeature<null> = {
  commands: [
    {
      name: 'backup',
      group: 'Recovery and certificates:',
      summary: 'back up the orchestrator to one encrypted file',
      load: () => import('./backup-command.ts'),
    },
    {
      name: 'restore',
      group: 'Recovery and certificates:',
      summary: 'restore an orchestrator, and review what would change',
      load: () => import('./restore-command.ts'),
    },
  ],
  createService: () => null,
};
