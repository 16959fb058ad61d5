import type { CliFeature } from '../../../cli/feature.ts';

export const certificateCli: CliFeature = {
  commands: [
    {
      name: 'certificate',
      group: 'Recovery and certificates:',
      summary: 'renew the certificate of a host with tls: auto now',
      load: () => import('./certificate.ts'),
    },
  ],
  listings: [
    {
      kind: 'certificate',
      short: ['cert'],
      readPermission: 'services.read',
      load: () => import('./certificate-listing.ts'),
    },
  ],
};
