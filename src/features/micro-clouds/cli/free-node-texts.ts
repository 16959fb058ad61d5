/** The labels of free nodes as text. The command line and the dashboard share it. */

import { readableBytes } from '../../../cli/output/amounts.ts';
import { parseBytes } from '../../../core/base/quantity.ts';
import { formatLabels } from '../../../core/kinds/kind.ts';
import type { FreeNodeView } from '../../../core/model/views/views.ts';

/** The columns of the labels that every node has. The others are in one column. */
const SHOWN_LABELS = ['os', 'arch', 'cores', 'memory', 'disk', 'gpu'];

export function otherLabelsOf({ labels }: FreeNodeView): string {
  const others = Object.entries(labels).filter(([key]) => !SHOWN_LABELS.includes(key));
  return formatLabels(Object.fromEntries(others));
}

/** An operator may have replaced the amount by another text. */
export function readableAmount(label = ''): string {
  const bytes = parseBytes(label);
  return bytes === null ? label : readableBytes(bytes);
}
