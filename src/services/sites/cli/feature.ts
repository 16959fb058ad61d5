import type { CliFeature } from '../../../cli/feature.ts';

export const siteCli: CliFeature = {
  commands: [],
  resources: [{ kind: 'site', load: () => import('./site-hooks.ts') }],
};
