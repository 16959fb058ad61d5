import { formatLabels, type KindColumn } from '../kind.ts';
import type { NamespaceView } from './schema.ts';

export const namespaceColumns: readonly KindColumn<NamespaceView>[] = [
  { head: 'SERVICES', value: ({ services }) => String(services) },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
