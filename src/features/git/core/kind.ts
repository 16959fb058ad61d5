import { formatDuration } from '../../../core/base/duration.ts';
import { type ResourceKind, viewsFromRules } from '../../../core/kinds/kind.ts';
import { gitSourceColumns } from './columns.ts';
import {
  GIT_SOURCE_KIND,
  type GitSourceSpec,
  type GitSourceView,
  gitSourceSchema,
  gitSourceViewSchema,
} from './schema.ts';

export const gitSourceKind: ResourceKind<GitSourceSpec, GitSourceView> = {
  kind: GIT_SOURCE_KIND,
  since: 1,
  singular: 'gitsource',
  plural: 'gitsources',
  short: ['git'],
  permissions: { read: 'services.read', write: 'services.write' },
  isNamespaced: true,
  summary: 'the Git repository from which an application is applied',
  schema: gitSourceSchema,
  viewSchema: gitSourceViewSchema,
  columns: gitSourceColumns,
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: GIT_SOURCE_KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: GIT_SOURCE_KIND, name }),
  ...viewsFromRules<GitSourceView>(GIT_SOURCE_KIND),
  writtenSpec: (spec) => ({ ...spec, interval: formatDuration(spec.interval) }),
};
