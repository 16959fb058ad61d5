import type { CliFeature } from '../../../cli/feature.ts';

export const backupCli: CliFeature = {
  commands: [
    {
      name: 'volume',
      group: 'Change:',
      summary: 'back up, restore and inspect the data of services',
      load: () => import('./volume.ts'),
    },
  ],
  statusPart: async (client, context) =>
    (await import('../../../data/cli/unprotected.ts')).readUnprotected(client, context),
};
