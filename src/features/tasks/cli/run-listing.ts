/** The runs of tasks in `tendril get` and `tendril describe`. */

import type { KindListing } from '../../../cli/feature.ts';
import { formatAge, formatSeconds, formatTime } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatFields, section } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { printable } from '../../../cli/shell.ts';
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import type { PartView, RunView } from '../core/run-view.ts';
import { RunClient } from './run-client.ts';
import { resultOf } from './run-texts.ts';

export const listing: KindListing<RunView> = {
  columns: [
    { head: 'ID', value: ({ id }) => id },
    { head: 'STATE', value: ({ state }) => ({ state }) },
    { head: 'NODE', value: ({ parts }) => ofOne(parts, ({ node }) => node) },
    {
      head: 'EXIT CODE',
      value: ({ parts }) => ofOne(parts, ({ exitCode }) => String(exitCode ?? '')),
    },
    {
      head: 'REASON',
      value: ({ parts }) => ({
        reason: parts.find(({ state }) => state !== 'SUCCEEDED')?.reason ?? '',
      }),
    },
    { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
  ],
  name: ({ id }) => id,
  namespace: ({ id }) => namespaceOfId(id),
  service: ({ name }) => name, // its task
  all: async ({ transport }) =>
    (await new RunClient(transport).list()).toSorted((a, b) => b.createdAtMs - a.createdAtMs),
  one: ({ transport }, id) => new RunClient(transport).get(id),
  describe: describeRun,
};

function ofOne(parts: readonly PartView[], text: (part: PartView) => string): string {
  const [first] = parts;
  if (parts.length <= 1) return first ? text(first) : '';
  const succeeded = parts.filter(({ state }) => state === 'SUCCEEDED');
  return `${succeeded.length} of ${parts.length}`;
}

function describeRun(run: RunView, { nowMs, paint }: CellContext): string {
  const { createdAtMs, endedAtMs, id, name, parts, state } = run;
  const tookMs = (endedAtMs ?? nowMs) - createdAtMs;
  const rows = parts.map((part) => [
    printable(part.node),
    paint[toneOf(part.state)](part.state),
    part.exitCode === null ? '' : String(part.exitCode),
    part.ranMs === null ? '' : formatSeconds(part.ranMs),
    printable(resultOf(part)),
  ]);
  return [
    formatFields([
      ['Id', id],
      ['Task', name],
      ['State', paint[toneOf(state)](state)],
      ['Began', `${formatTime(createdAtMs)}, ${formatAge(nowMs - createdAtMs)} ago`],
      [endedAtMs === null ? 'Running for' : 'Took', formatSeconds(tookMs)],
    ]),
    section(
      'Results',
      rows.length === 0
        ? 'none yet\n'
        : formatTable({ head: ['NODE', 'STATE', 'EXIT CODE', 'RAN', 'LAST OUTPUT'], rows }),
    ),
  ].join('');
}
