import { formatLabels, type KindColumn } from '../../../core/kinds/kind.ts';
import { shortCommitId } from '../../../core/model/rollouts/commit.ts';
import type { GitSourceView } from './schema.ts';

export const gitSourceColumns: readonly KindColumn<GitSourceView>[] = [
  { head: 'STATE', value: ({ state }) => ({ state }) },
  { head: 'REF', value: ({ spec }) => spec.ref },
  { head: 'COMMIT', value: ({ commit }) => shortCommitId(commit?.id ?? '') },
  { head: 'REPOSITORY', wide: true, value: ({ spec }) => spec.repository },
  { head: 'USER', wide: true, value: ({ spec }) => spec.user },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];
