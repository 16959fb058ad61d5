import type { CliFeature } from '../../../cli/feature.ts';

export const pairCli: CliFeature = {
  commands: [],
  exitCodes: { cannot_pair: 'refused' },
  subcommands: [{ name: 'site', load: () => import('./site-commands.ts') }],
};
