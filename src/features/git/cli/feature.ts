import type { CliFeature } from '../../../cli/feature.ts';
import type { GitSourceView } from '../core/schema.ts';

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
  statusPart: async (client, context) =>
    (await import('../../../cli/failed-resources.ts')).readFailed<GitSourceView>(
      client,
      context,
      { kind: 'gitsource', field: 'failedSources', title: 'Failed Git sources' },
      ({ reason, state }) => (state === 'failed' ? reason || 'failed' : ''),
    ),
  resources: [{ kind: 'gitsource', load: () => import('./source-hooks.ts') }],
};
