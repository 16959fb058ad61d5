import type { CliFeature } from '../../../cli/feature.ts';

export const enrolmentCli: CliFeature = {
  commands: [],
  subcommands: [{ name: 'node', load: () => import('./approve.ts') }],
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
