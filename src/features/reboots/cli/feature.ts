import type { CliFeature } from '../../../cli/feature.ts';

export const rebootCli: CliFeature = {
  commands: [],
  subcommands: [{ name: 'node', load: () => import('./reboot.ts') }],
};
