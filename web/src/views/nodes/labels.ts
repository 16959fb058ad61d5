/** The labels of a node, as `KEY=VALUE`. */
import type { ChildView } from '../../../../src/core/model/views/views.ts';

export function labelsOf({ summary }: ChildView): string[] {
  return Object.entries(summary?.groups[0]?.labels ?? {}).map(([key, value]) => `${key}=${value}`);
}
