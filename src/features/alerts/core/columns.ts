import { formatLabels, type KindColumn } from '../../../core/kinds/kind.ts';
import { describeCondition, describeNodes } from './condition.ts';
import type { AlertView } from './schema.ts';

export const alertColumns: readonly KindColumn<AlertView>[] = [
  { head: 'FIRES FOR', value: ({ firing }) => describeNodes(firing) },
  { head: 'WHEN', value: ({ spec }) => describeCondition(spec) },
  { head: 'NODES', wide: true, value: ({ spec }) => spec.select ?? 'all' },
  { head: 'WEBHOOK', wide: true, value: ({ spec }) => spec.webhook ?? '' },
  {
    head: 'WAITING',
    wide: true,
    value: ({ undelivered }) => (undelivered > 0 ? `${undelivered} for the webhook` : ''),
  },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
