/** `tendril rebalance [SERVICE]` */

import { type Command, InvalidArgumentError } from 'commander';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { cellContext } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import {
  addExamples,
  addOutputOption,
  addWaitOptions,
  type OutputFormat,
  type WaitFlags,
  wholeNumber,
} from '../../../cli/options.ts';
import { type Column, gridOf } from '../../../cli/output/columns.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import {
  DEFAULT_MAX_MOVES,
  type RebalanceMove,
  type RebalancePlan,
} from '../../../core/model/views/rebalance.ts';

interface RebalanceFlags extends WaitFlags {
  readonly dryRun?: boolean;
  readonly maxMoves: number;
  readonly output: OutputFormat;
}

const COLUMNS: readonly Column<RebalanceMove>[] = [
  { head: 'INSTANCE', cell: ({ instance }) => instance },
  { head: 'SERVICE', cell: ({ service }) => service },
  { head: 'FROM', cell: ({ from }) => from },
  { head: 'TO', cell: ({ to }) => ({ text: to, tone: 'place' }) },
  { head: 'WHY', cell: ({ reason }) => reason },
];

const ENDS: Readonly<Record<RebalancePlan['end'], readonly string[]>> = {
  balanced: [],
  budget: ['More moves would help. Run it again afterwards, or raise --max-moves.'],
  effort: ['The search stopped at its limit. Run it again afterwards, or name a service.'],
};

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('rebalance')
    .description(
      'Moves instances to the nodes and sites that placement prefers now, for example to a ' +
        'new node. Each move is a migration: a new instance starts, then the old one stops.\n\n' +
        'An orchestrator moves instances between its own nodes and sites. For the nodes of a ' +
        'site, use --site.',
    )
    .argument('[service]', 'name of a service (default: all)')
    .option('--dry-run', 'show the plan, and move nothing')
    .option('--max-moves <number>', 'move at most this many instances', budget, DEFAULT_MAX_MOVES);
  addOutputOption(command, ['table', 'json']);
  addWaitOptions(command, 'the new instances are running');
  addExamples(
    command,
    'tendril rebalance --dry-run',
    'tendril rebalance web --max-moves 2 --wait',
    'tendril rebalance --site garching',
  ).action((name: string | undefined, flags: RebalanceFlags, called: Command) =>
    withClient(shell, called, (client) => rebalance(client, shell, name, flags)),
  );
}

async function rebalance(
  client: ApiClient,
  shell: Shell,
  name: string | undefined,
  { dryRun = false, maxMoves, output, timeout, wait }: RebalanceFlags,
): Promise<void> {
  const service = name === undefined ? undefined : fullNameIn(client, 'service', name);
  const plan = await client.rebalance({ service, maxMoves }, { dryRun });
  const { moves } = plan;
  if (output === 'json') shell.stdout.write(formatJson(plan));
  else {
    if (moves.length > 0)
      shell.stdout.write(
        `${formatTable(gridOf(COLUMNS, moves, cellContext(shell, output, client.transport.namespace)), lineWidthOf(shell))}\n`,
      );
    const hasClusters = (await client.status()).clusters.known > 0;
    for (const line of summaryOf(plan, dryRun, hasClusters))
      shell.stdout.write(`${printable(line)}\n`);
  }
  if (!wait || dryRun || moves.length === 0) return;
  // Look up the services by instance id, because a site and its parent may each have a service with
  // the name in the plan.
  const ids = new Set(moves.map(({ instance }) => instance));
  const moved = (await client.instances()).filter(({ id }) => ids.has(id));
  const { waitForServices } = await import('../../../cli/wait-running.ts');
  await waitForServices(client, shell, [...new Set(moved.map((one) => one.service))], timeout);
}

function summaryOf(
  { end, moves: { length }, skipped }: RebalancePlan,
  isDryRun: boolean,
  hasClusters: boolean,
): readonly string[] {
  const count = length === 1 ? '1 instance' : `${length} instances`;
  const verb = isDryRun ? 'would move (dry run)' : `${length === 1 ? 'is' : 'are'} moving`;
  return [
    length === 0 ? 'Nothing to move.' : `${count} ${verb}.`,
    ...ENDS[end],
    ...skipped.map(({ reason, service }) => `Skipped: ${service} ${reason}.`),
    ...(hasClusters ? ['For the nodes of a site: tendril rebalance --site NAME'] : []),
  ];
}

function budget(text: string): number {
  const moves = wholeNumber(text);
  if (moves >= 1 && moves <= limits.rebalanceMoves) return moves;
  throw new InvalidArgumentError(`Expected a number from 1 to ${limits.rebalanceMoves}.`);
}
