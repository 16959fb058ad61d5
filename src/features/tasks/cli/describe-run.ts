/** Formats a run of a task for `tendril describe`, with the result of each node. */

import { section } from '../../../cli/describe.ts';
import { formatAge, formatSeconds, formatTime } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatFields } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { printable } from '../../../cli/shell.ts';
import type { RunView } from '../core/run-view.ts';
import { resultOf } from './run-texts.ts';

export function describeRun(run: RunView, { nowMs, paint }: CellContext): string {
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
