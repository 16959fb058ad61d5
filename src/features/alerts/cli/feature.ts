import type { CliFeature } from '../../../cli/feature.ts';

export const alertCli: CliFeature = {
  commands: [],
  statusPart: async (client, context) =>
    (await import('./status-part.ts')).readAlerts(client, context),
};
