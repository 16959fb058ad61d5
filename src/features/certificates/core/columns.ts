import { formatLabels, type KindColumn } from '../../../core/kinds/kind.ts';
import type { IssuerView } from './schema.ts';

export const issuerColumns: readonly KindColumn<IssuerView>[] = [
  { head: 'DIRECTORY', value: ({ spec }) => spec.directory },
  { head: 'CHALLENGE', value: ({ spec }) => spec.challenge },
  { head: 'EMAIL', wide: true, value: ({ spec }) => spec.email ?? '' },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
