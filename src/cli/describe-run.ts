/** Formats a run of a task for `tendril describe`, with the result of each node. */
import type { RunView } from '../core/model/run-view.ts';
import { section } from './describe.ts';
import { formatAge, formatSeconds, formatTime } from './output/age.ts';
import type { CellContext } from './output/columns.ts';
import { formatFields } from './output/fields.ts';
import { toneOf } from './output/painter.ts';
import { formatTable } from './output/table.ts';
import { printable } from './shell.ts';
import { resultOf } from './texts/runs.ts';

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
