import type { CliFeature } from '../../../cli/feature.ts';

export const artifactCli: CliFeature = {
  commands: [
    {
      name: 'artifact',
      group: 'Deploy:',
      summary: 'upload files and folders for services and tasks',
      load: () => import('./artifact.ts'),
    },
    {
      name: 'object',
      group: 'Deploy:',
      summary: 'store named values that change',
      load: () => import('./object.ts'),
    },
  ],
  resources: [{ kind: 'artifact', load: () => import('./artifact-hooks.ts') }],
  exitCodes: { artifact_missing: 'refused' },
};
