import type { CliFeature } from '../../../cli/feature.ts';

export const alertCli: CliFeature = {
  commands: [],
  listNotes: {
    alert: (program) => `to see all firing alerts, including the default ones: ${program} status`,
  },
  statusPart: async (client, context) =>
    (await import('./status-part.ts')).readAlerts(client, context),
};
