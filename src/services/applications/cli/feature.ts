import type { CliFeature } from '../../../cli/feature.ts';

export const applicationCli: CliFeature = {
  commands: [],
  resources: [{ kind: 'application', load: () => import('./application-hooks.ts') }],
};
