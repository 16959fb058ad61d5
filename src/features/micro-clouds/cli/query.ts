/** `tendril query -l SELECTOR --near LAT,LON` */

import { type Command, InvalidArgumentError } from 'commander';
import type { PoolResponse } from '../../../api/schemas.ts';
import { cellContext } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { addExamples, addOutputOption, selectorOption, wholeNumber } from '../../../cli/options.ts';
import { readableDistance } from '../../../cli/output/amounts.ts';
import { type Column, gridOf } from '../../../cli/output/columns.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { parsePosition } from '../../../core/base/position.ts';
import type { FreeNodeView } from '../../../core/model/views/views.ts';
import { otherLabelsOf, readableAmount } from './free-node-texts.ts';
import { MicroCloudClient } from './micro-cloud-client.ts';

interface QueryFlags {
  readonly selector?: string;
  readonly near?: string;
  readonly all?: boolean;
  readonly exact?: boolean;
  readonly limit?: number;
  readonly output: 'table' | 'wide' | 'json' | 'name';
}

const freeNodeColumns: readonly Column<FreeNodeView>[] = [
  { head: 'NAME', cell: (view) => view.name },
  { head: 'OS', wide: true, cell: ({ labels }) => labels.os ?? '' },
  { head: 'ARCH', cell: ({ labels }) => labels.arch ?? '' },
  { head: 'CORES', cell: ({ labels }) => labels.cores ?? '' },
  { head: 'MEMORY', cell: ({ labels }) => readableAmount(labels.memory) },
  { head: 'DISK', cell: ({ labels }) => readableAmount(labels.disk) },
  { head: 'GPU', cell: ({ labels }) => labels.gpu ?? '' },
  {
    head: 'DISTANCE',
    cell: ({ distanceKm }) => (distanceKm === null ? '' : readableDistance(distanceKm)),
  },
  {
    head: 'LABELS',
    wide: true,
    cell: otherLabelsOf,
  },
];

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('query')
    .description(
      'Lists the free nodes of the orchestrator, from which clusters can be formed (docs/how-to/micro-clouds.md).\n\n' +
        'Each node has the labels os, arch, cores, memory, disk and gpu besides its own. ' +
        'Quantities are compared numerically.',
    )
    .option(
      '-l, --selector <labels>',
      'filter by labels, for example arch=arm64,memory>=2GB',
      checked,
    )
    .option('--near <lat,lon>', 'show the nearest nodes first', position)
    .option('--all', 'include the free nodes of all clusters below')
    .option('--exact', 'only nodes that have no other labels than those in the selector')
    .option('--limit <n>', 'show at most this many nodes', wholeNumber);
  addOutputOption(command, ['table', 'wide', 'json', 'name']);
  addExamples(
    command,
    "tendril query -l 'os=linux,memory>=2GB'",
    "tendril query -l 'gpu,arch in (amd64,arm64)' --near 45.46,9.19 --limit 3 -o name",
  ).action(async ({ output, ...query }: QueryFlags, called: Command) => {
    const answer = await withClient(shell, called, ({ transport }) =>
      new MicroCloudClient(transport).pool(query),
    );
    shell.stdout.write(formatNodes(answer, output, shell));
    if (answer.items.length === 0 && output !== 'json') shell.stderr.write(explainNone(answer));
    for (const { cluster, reason } of answer.unanswered)
      shell.stderr.write(
        `warning: the free nodes of ${cluster} are not included: ${printable(reason)}\n`,
      );
  });
}

function checked(text: string): string {
  selectorOption(text);
  return text;
}

function position(text: string): string {
  if (parsePosition(text)) return text;
  throw new InvalidArgumentError('Expected LATITUDE,LONGITUDE, for example 48.25,11.65.');
}

function formatNodes(answer: PoolResponse, output: QueryFlags['output'], shell: Shell): string {
  const { items } = answer;
  if (output === 'json') return formatJson(answer);
  if (output === 'name') return items.map(({ name }) => `node/${name}\n`).join('');
  if (items.length === 0) return '';
  return formatTable(
    gridOf(freeNodeColumns, items, cellContext(shell, output)),
    lineWidthOf(shell),
  );
}

function explainNone({ nearest }: PoolResponse): string {
  if (nearest === null)
    return 'There are no free nodes.\n  hint: tendril token create --role free, then tendril up --join on each machine\n';
  return `No free node matches. The nearest is ${nearest.name}. It lacks ${printable(nearest.lacks.join(', '))}.\n`;
}
