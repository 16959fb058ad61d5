import type { CliFeature } from '../../../cli/feature.ts';

export const gitCli: CliFeature = {
  commands: [
    {
      name: 'git',
      group: 'Deploy:',
      summary: 'sync an application with its Git repository',
      load: () => import('./git.ts'),
    },
    {
      name: 'secret',
      group: 'Deploy:',
      summary: 'encrypt values to keep them in a repository',
      load: () => import('./secret.ts'),
    },
  ],
  resources: [{ kind: 'gitsource', load: () => import('./source-hooks.ts') }],
};
