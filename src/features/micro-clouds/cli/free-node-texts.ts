/** Formats the labels of free nodes for the command line and the dashboard. */

import { readableBytes } from '../../../cli/output/amounts.ts';
import { parseBytes } from '../../../core/base/quantity.ts';
import { formatLabels } from '../../../core/kinds/kind.ts';
import type { FreeNodeView } from '../../../core/model/views/views.ts';

/** Labels that every node has get their own columns. All other labels share one column. */
const SHOWN_LABELS = ['os', 'arch', 'cores', 'memory', 'disk', 'gpu'];

export function otherLabelsOf({ labels }: FreeNodeView): string {
  const others = Object.entries(labels).filter(([key]) => !SHOWN_LABELS.includes(key));
  return formatLabels(Object.fromEntries(others));
}

/**
 * Formats the amount in a label. The label need not be a number, because an operator can override
 * it with any string.
 */
export function readableAmount(label = ''): string {
  const bytes = parseBytes(label);
  return bytes === null ? label : readableBytes(bytes);
}
