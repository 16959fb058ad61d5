import { formatLabels, type KindColumn } from '../../../../../core/kinds/kind.ts';
import type { QueueView } from './schema.ts';

export const queueColumns: readonly KindColumn<QueueView>[] = [
  { head: 'ORDER', value: ({ spec }) => spec.order },
  { head: 'WAITING', value: ({ waiting }) => String(waiting) },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
