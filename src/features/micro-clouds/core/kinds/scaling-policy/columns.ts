import { formatLabels, type KindColumn } from '../../../../../core/kinds/kind.ts';
import { scaledPathOf } from './copies.ts';
import type { ScalingPolicyView } from './schema.ts';

export const scalingPolicyColumns: readonly KindColumn<ScalingPolicyView>[] = [
  { head: 'TARGET', value: ({ spec }) => scaledPathOf(spec) },
  {
    head: 'COUNT',
    value: ({ count, spec }) => `${count ?? '-'} (${spec.min} to ${spec.max} ${spec.unit})`,
  },
  {
    head: 'LOAD',
    value: ({ load }) => (load ? `cpu ${load.cpu}%, memory ${load.memory}%` : ''),
  },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
  { head: 'LAST CHANGE', wide: true, value: ({ lastChange }) => describeChange(lastChange) },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];

function describeChange(change: ScalingPolicyView['lastChange']): string {
  return change ? `${change.operation} (${change.state}): ${change.message}` : '';
}
