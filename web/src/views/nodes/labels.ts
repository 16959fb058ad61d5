/** The labels of a node, as `KEY=VALUE`. */
import type { ChildView } from '../../../../src/core/model/views/views.ts';

export function labelsOf({ pendingLabels = [], summary }: ChildView): string[] {
  const all = Object.entries(summary?.groups[0]?.labels ?? {}).map((pair) => pair.join('='));
  const confirmed = all.filter((label) => !pendingLabels.includes(label));
  return [...confirmed, ...pendingLabels.map((label) => `${label} (pending)`)];
}
