import type { CliFeature } from '../../../cli/feature.ts';

export const authorityCli: CliFeature = {
  commands: [],
  subcommands: [{ name: 'token', load: () => import('./rotate-token.ts') }],
  statusPart: async (client) => (await import('./pending.ts')).readStatusPart(client.transport),
};
