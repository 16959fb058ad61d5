/** The runs of tasks in `tendril get` and `tendril describe`. */

import type { KindListing } from '../../../cli/feature.ts';
import { formatAge, formatSeconds, formatTime } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatFields, formatSectionTable, section } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { printable } from '../../../cli/shell.ts';
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import type { PartView, RunView } from '../core/run-view.ts';
import { RunClient } from './run-client.ts';
import { explainRun, isExplainedByExitCode, listMissing, resultOf } from './run-texts.ts';

export const listing: KindListing<RunView> = {
  columns: [
    { head: 'ID', value: ({ id }) => id },
    { head: 'STATE', value: ({ state }) => ({ state }) },
    {
      head: 'SUCCEEDED',
      value: ({ parts }) =>
        `${parts.filter(({ state }) => state === 'SUCCEEDED').length}/${parts.length}`,
    },
    { head: 'NODE', value: ({ parts }) => commonValue(parts.map(({ node }) => node)) },
    {
      head: 'EXIT CODE',
      value: ({ parts }) => {
        const failed = parts.find(({ exitCode, state }) => exitCode && state !== 'SUCCEEDED');
        return commonValue((failed ? [failed] : parts).map(({ exitCode }) => `${exitCode ?? ''}`));
      },
    },
    { head: 'REASON', value: (run) => ({ reason: explainRun(run) }) },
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

/** The value that all parts share, or an empty string. */
function commonValue(values: readonly string[]): string {
  return new Set(values).size === 1 ? (values[0] ?? '') : '';
}

/** A failure that the exit code does not explain is shown before the program's output. */
function lastWordOf(part: PartView): string {
  const isUnexplained =
    part.state !== 'SUCCEEDED' && !isExplainedByExitCode(part) && part.reason !== '';
  return isUnexplained ? part.reason : resultOf(part);
}

function describeRun(run: RunView, { lineWidth, nowMs, paint }: CellContext): string {
  const { createdAtMs, endedAtMs, id, name, parts, state } = run;
  const tookMs = (endedAtMs ?? nowMs) - createdAtMs;
  const rows = parts.map((part) => [
    printable(part.node),
    paint[toneOf(part.state)](part.state),
    part.exitCode === null ? '' : String(part.exitCode),
    part.ranMs === null ? '' : formatSeconds(part.ranMs),
    printable(lastWordOf(part)),
  ]);
  const missing = printable(listMissing(run, parts.length));
  return [
    formatFields([
      ['Id', id],
      ['Task', name],
      ['State', paint[toneOf(state)](state)],
      ...(missing === '' ? [] : [['Missing', missing] as const]),
      ['Began', `${formatTime(createdAtMs)}, ${formatAge(nowMs - createdAtMs)} ago`],
      [endedAtMs === null ? 'Running for' : 'Took', formatSeconds(tookMs)],
    ]),
    section(
      'Results',
      rows.length === 0
        ? 'none yet\n'
        : formatSectionTable(
            { head: ['NODE', 'STATE', 'EXIT CODE', 'RAN', 'LAST OUTPUT'], rows },
            lineWidth,
          ),
    ),
  ].join('');
}
