/** The operations on topologies in `tendril get` and `tendril describe`. */

import type { KindListing } from '../../../cli/feature.ts';
import { formatAge, formatSeconds, formatTime } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatFields, formatSectionTable, section } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { formatLabels } from '../../../core/kinds/kind.ts';
import type { OperationView } from '../core/operation.ts';
import { MicroCloudClient } from './micro-cloud-client.ts';

export const listing: KindListing<OperationView> = {
  columns: [
    { head: 'NAME', value: ({ id }) => id },
    { head: 'TOPOLOGY', value: ({ topology }) => topology },
    { head: 'ACTION', value: ({ action }) => action },
    { head: 'STATE', value: ({ state }) => ({ state }) },
    { head: 'REASON', value: ({ reason }) => ({ reason }) },
    { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
    { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
  ],
  name: ({ id }) => id,
  labels: ({ labels }) => [labels],
  namespace: ({ topology }) => namespaceOf(topology),
  all: ({ transport }) => new MicroCloudClient(transport).operations(),
  one: ({ transport }, id) => new MicroCloudClient(transport).operation(id),
  describe: describeOperation,
};

function describeOperation(
  operation: OperationView,
  { lineWidth, nowMs, paint }: CellContext,
): string {
  const { action, createdAtMs, endedAtMs, id, reason, state, topology } = operation;
  const tookMs = (endedAtMs ?? nowMs) - createdAtMs;
  return [
    formatFields([
      ['Name', id],
      ['Topology', topology],
      ['Labels', formatLabels(operation.labels) || 'none'],
      ['Action', action],
      ['State', paint[toneOf(state)](state)],
      ...(reason === '' ? [] : [['Reason', reason] as const]),
      ['Began', `${formatTime(createdAtMs)}, ${formatAge(nowMs - createdAtMs)} ago`],
      [endedAtMs === null ? 'Running for' : 'Took', formatSeconds(tookMs)],
    ]),
    section('Steps', formatSteps(operation, lineWidth)),
  ].join('');
}

/** Formats an operation's steps, with times relative to the start of the operation. */
export function formatSteps({ createdAtMs, steps }: OperationView, lineWidth?: number): string {
  const rows = steps.map(({ atMs, message, subject }) => [
    `+${((atMs - createdAtMs) / 1000).toFixed(2)} s`,
    subject,
    message,
  ]);
  return rows.length === 0
    ? 'none\n'
    : formatSectionTable({ head: ['TIME', 'SUBJECT', 'STEP'], rows }, lineWidth);
}
