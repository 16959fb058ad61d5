import type { CliFeature } from '../../../cli/feature.ts';

export const recoveryCli: CliFeature = {
  commands: [],
  statusPart: async (client, context) =>
    (await import('./status-part.ts')).readStatusPart(client, context),
};
