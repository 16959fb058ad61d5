import type { CliFeature } from '../../../cli/feature.ts';

export const enrolmentCli: CliFeature = {
  commands: [],
  listings: [
    {
      kind: 'enrolment',
      short: [],
      readPermission: 'nodes.write',
      load: () => import('./listing.ts'),
    },
  ],
  statusPart: async (client) => (await import('./listing.ts')).readStatusPart(client),
};
