import type { CliFeature } from '../../../cli/feature.ts';

export const telemetryCli: CliFeature = {
  commands: [],
  listings: [
    {
      kind: 'trace',
      short: [],
      readPermission: 'services.read',
      load: () => import('./trace-listing.ts'),
    },
  ],
  resources: [{ kind: 'exporter', load: () => import('./exporter-hooks.ts') }],
};
