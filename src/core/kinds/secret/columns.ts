import { describeSites } from '../../../services/values/core/describe-sites.ts';
import { progressColumns } from '../config/columns.ts';
import { formatLabels, type KindColumn } from '../kind.ts';
import type { SecretView } from './schema.ts';

export const secretColumns: readonly KindColumn<SecretView>[] = [
  { head: 'VALUES', value: ({ spec }) => String(Object.keys(spec.data).length) },
  { head: 'PROVIDES', wide: true, value: ({ spec }) => spec.provides ?? '' },
  { head: 'SITES', wide: true, value: ({ spec }) => describeSites(spec) },
  { head: 'USED BY', value: ({ usedBy }) => usedBy.join(', ') },
  ...progressColumns,
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'CHANGED', value: ({ updatedAtMs }) => ({ sinceMs: updatedAtMs }) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
