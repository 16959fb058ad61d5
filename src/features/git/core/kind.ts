import { formatDuration } from '../../../core/base/duration.ts';
import { formatLabels, type ResourceKind, viewsFromRules } from '../../../core/kinds/kind.ts';
import { shortCommitId } from '../../../services/applications/core/commit.ts';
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
  columns: [
    { head: 'STATE', value: ({ state }) => ({ state }) },
    { head: 'REF', value: ({ spec }) => spec.ref },
    { head: 'COMMIT', value: ({ commit }) => shortCommitId(commit?.id ?? '') },
    { head: 'REPOSITORY', wide: true, value: ({ spec }) => spec.repository },
    { head: 'USER', wide: true, value: ({ spec }) => spec.user },
    { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
    { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
    { head: 'REASON', value: ({ reason }) => ({ reason }) },
  ],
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
  impact: () => [],
};
