/** Formats alerts for display, in the same notation that users write. */
import { formatDuration } from '../../../core/base/duration.ts';
import type { AlertView, StoredAlertSpec } from './schema.ts';
import { allowsLocal } from './webhook.ts';

const NODES_NAMED = 5;
export const DEFAULT_WINDOW_MS = 300_000;

export function writtenAlert(spec: StoredAlertSpec): AlertView['spec'] {
  const { above, for: windowMs = DEFAULT_WINDOW_MS, format, metric, select, webhook } = spec;
  return {
    ...(select !== '' && { select }),
    metric,
    ...(above !== undefined && { above: `${above}%` }),
    ...(metric !== 'health' && { for: formatDuration(windowMs) }),
    ...(webhook && { webhook: webhook.shown }),
    ...(format && { format }),
    ...(allowsLocal(spec) && { allowLocal: true }),
  };
}

/** Describes an alert's condition, such as `cpu above 90% for 5m` or `silent for 1m`. */
export function describeCondition({ above, for: window, metric }: AlertView['spec']): string {
  if (metric === 'health') return 'any default alert';
  return `${metric}${above === undefined ? '' : ` above ${above}`} for ${window}`;
}

/** Formats nodes as `n1 (97%), n2 (93%)`. `value` is null if there is no percentage to show. */
export function describeNodes(
  nodes: readonly { readonly name: string; readonly value: number | null }[],
): string {
  const named = nodes
    .slice(0, NODES_NAMED)
    .map(({ name, value }) => (value === null ? name : `${name} (${Math.round(value)}%)`));
  const others = nodes.length - named.length;
  return `${named.join(', ')}${others > 0 ? ` and ${others} more` : ''}`;
}
