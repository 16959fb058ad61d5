import type { CliFeature } from '../../../cli/feature.ts';

export const imageCli: CliFeature = {
  commands: [
    {
      name: 'image',
      group: 'Deploy:',
      summary: 'push, pull and list container images',
      load: () => import('./image.ts'),
    },
    {
      name: 'bundle',
      group: 'Deploy:',
      summary: 'carry an application to an offline site in one file',
      load: () => import('./bundle.ts'),
    },
  ],
  listings: [
    {
      kind: 'image',
      short: [],
      readPermission: 'services.read',
      load: () => import('./listing.ts'),
    },
  ],
  exitCodes: { image_unsigned: 'refused' },
};
