import { formatLabels, type KindColumn } from '../../../core/kinds/kind.ts';
import type { ExporterView } from './schema.ts';

export const exporterColumns: readonly KindColumn<ExporterView>[] = [
  { head: 'ENDPOINT', value: ({ spec }) => spec.endpoint },
  { head: 'SIGNALS', value: ({ spec }) => spec.signals.join(',') },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
