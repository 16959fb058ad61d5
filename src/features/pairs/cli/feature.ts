import type { CliFeature } from '../../../cli/feature.ts';

export const pairCli: CliFeature = {
  commands: [],
  subcommands: [{ name: 'site', load: () => import('./site-commands.ts') }],
};
