/** `tendril top [instances | nodes] [NAME]`, and `tendril top --history [KIND] [NAME]` */

import { type Command, InvalidArgumentError } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import { cellContext } from '../../../cli/commands/get.ts';
import { chooseNamespace, withTransport } from '../../../cli/connect.ts';
import { routeInCluster } from '../../../cli/context/cluster-path.ts';
import { findKind, parseKind } from '../../../cli/kinds.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples, addOutputOption, type OutputFormat } from '../../../cli/options.ts';
import { readableBytes, readableCpu, readablePercent } from '../../../cli/output/amounts.ts';
import { type Column, gridOf } from '../../../cli/output/columns.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { formatReadings } from '../../../cli/output/readings.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { serviceOfId } from '../../../core/base/ids.ts';
import {
  fullId,
  fullName,
  namespaceOfId,
  shortId,
  shortName,
} from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { READINGS_PATH, readingsViewSchema } from '../../../core/model/views/readings-view.ts';
import { TOP_PATH, type TopView, topViewSchema } from '../core/top.ts';

const KINDS = ['instance', 'node'] as const;

const HISTORY_KINDS = ['service', 'node', 'site', 'cluster'] as const;

interface TopFlags {
  readonly output: OutputFormat;
  readonly history?: true;
  readonly allNamespaces?: true;
}

const instanceColumns: readonly Column<TopView['instances'][number]>[] = [
  { head: 'NAME', cell: (use) => use.id },
  { head: 'NODE', cell: (use) => use.node },
  { head: 'CPU', cell: (use) => readableCpu(use.cpuMilli) },
  { head: 'MEMORY', cell: (use) => readableBytes(use.memoryBytes) },
];

const nodeColumns: readonly Column<TopView['nodes'][number]>[] = [
  { head: 'NAME', cell: (use) => use.name },
  { head: 'CPU', cell: (use) => readableCpu(use.cpuMilli) },
  { head: 'CPU%', cell: (use) => readablePercent(use.cpuMilli / (use.totalCpuMilli || 1)) },
  { head: 'MEMORY', cell: (use) => readableBytes(use.memoryBytes) },
  {
    head: 'MEMORY%',
    cell: (use) => readablePercent(use.memoryBytes / (use.totalMemoryBytes || 1)),
  },
];

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('top')
    .description(
      'Shows the current CPU and memory usage of instances or nodes, busiest first. ' +
        'CPU is in cores, and 250m is a quarter of a core (docs/how-to/debugging.md).',
    )
    .argument('[kind]', 'instances (default) or nodes; can be omitted before a name')
    .argument('[name]', 'only this instance, service, node or site')
    .option('-A, --all-namespaces', 'show the instances of all namespaces')
    .option(
      '--history',
      'show the last day instead: of all nodes, or of one service, node or site',
    );
  addOutputOption(command, ['table', 'json']);
  addExamples(
    command,
    'tendril top',
    'tendril top nodes',
    'tendril top web',
    'tendril top --history site garching',
  ).action(
    async (written: string | undefined, second: string | undefined, flags: TopFlags, called) => {
      const namespace = await chooseNamespace(shell, called);
      if (flags.history)
        return showHistory(shell, called, historyPathOf(written, second, namespace));
      const first = written ?? 'instances';
      const isName = second === undefined && !findKind(first, KINDS);
      const kind = isName ? 'instance' : parseKind(first, KINDS);
      const name = isName ? first : second;
      const top = await withTransport(shell, called, async (transport) =>
        accept(topViewSchema, await transport.json('GET', TOP_PATH)),
      );
      for (const other of top.unanswered)
        shell.stderr.write(
          `warning: ${printable(`${other.name} is not included: ${other.reason}`)}\n`,
        );
      const isWanted = (...names: string[]) =>
        names.some((one) => name === undefined || `${one}/`.startsWith(`${name}/`));
      const print = <Use extends { cpuMilli: number; memoryBytes: number }>(
        columns: readonly Column<Use>[],
        uses: Use[],
      ): void => {
        uses.sort((a, b) => b.cpuMilli - a.cpuMilli || b.memoryBytes - a.memoryBytes);
        if (uses.length === 0 && name !== undefined)
          throw new CodedError('not_found', `no running ${kind} matches ${name}`);
        if (flags.output === 'json') shell.stdout.write(formatJson(uses));
        else if (uses.length === 0)
          shell.stderr.write(`There is no running ${kind} visible to you.\n`);
        else
          shell.stdout.write(
            formatTable(
              gridOf(columns, uses, cellContext(shell, 'table', namespace)),
              lineWidthOf(shell),
            ),
          );
      };
      const nodes = top.nodes.filter((use) => isWanted(use.name));
      const instances = top.instances.filter(
        (use) =>
          isWanted(...namesOf(use, flags.allNamespaces ? null : namespace)) ||
          isNamed(use, name ?? '', namespace),
      );
      if (kind === 'node') print(nodeColumns, nodes);
      else print(instanceColumns, instances);
    },
  );
}

/** The names that select an instance. Empty if the instance is outside `namespace`. */
function namesOf(
  { assignment, id, node, service }: TopView['instances'][number],
  namespace: string | null,
): string[] {
  if (namespace !== null && namespaceOfId(id) !== namespace) return [];
  const short = shortName(shortId(assignment === undefined ? service : serviceOfId(assignment)));
  return [id, shortId(id), node, service, short];
}

/** Whether `written` is the instance or its service, as any level and namespace calls them. */
function isNamed(
  { id, service }: TopView['instances'][number],
  written: string,
  namespace: string,
) {
  const [own, other] = [`${id}.`, `${fullId(written, namespace)}.`];
  const named = fullNameIn({ transport: { namespace } }, 'service', written);
  return own.startsWith(other) || other.startsWith(own) || service === named;
}

/**
 * Builds the API path for `tendril top --history`. In a name such as `garching/n1`, all segments
 * except the last are clusters.
 */
function historyPathOf(
  first: string | undefined,
  second: string | undefined,
  namespace: string,
): string {
  if (first === undefined) return READINGS_PATH;
  if (second === undefined && findKind(first, HISTORY_KINDS))
    throw new InvalidArgumentError(`Expected a name: tendril top --history ${first} NAME`);
  const kind = second === undefined ? 'service' : parseKind(first, HISTORY_KINDS);
  const names = (second ?? first).split('/').map(encodeURIComponent);
  const last = names.at(-1) ?? '';
  const name = kind === 'service' ? fullName(last, namespace) : last;
  return routeInCluster(
    names.slice(0, -1),
    `${READINGS_PATH}/${kind === 'site' ? 'cluster' : kind}s/${name}`,
  );
}

async function showHistory(shell: Shell, command: Command, path: string): Promise<void> {
  const view = await withTransport(shell, command, async (transport) =>
    accept(readingsViewSchema, await transport.json('GET', path)),
  );
  if (command.opts<TopFlags>().output === 'json') shell.stdout.write(formatJson(view, 0));
  else if (view.series.cpuMilli.every((value) => value === null))
    shell.stderr.write('There are no metrics yet.\n');
  else shell.stdout.write(formatReadings(view, lineWidthOf(shell)));
}
