/** Prints the result of `GET /v1/logs`. The orchestrator decides which sites and nodes to ask. */
import { limits } from '../../core/base/limits/limits.ts';
import { shownIds } from '../../core/base/namespaces.ts';
import { CodedError } from '../../core/model/errors.ts';
import { targetOf } from '../../core/model/messages/node-call.ts';
import {
  fromChild,
  type LogOrigin,
  type LogResult,
  logResultSchema,
  SEARCH_LOGS,
} from '../../core/model/views/log-search.ts';
import { accept } from '../api/accept.ts';
import type { ApiClient } from '../api/api-client.ts';
import { Exit } from '../exit-codes.ts';
import { HintedError } from '../hinted-error.ts';
import type { Reference } from '../kinds.ts';
import { formatJson } from '../output/json.ts';
import type { Shell } from '../shell.ts';
import { LogPrinter, type LogSelection, warn, writeOutput } from './log-printer.ts';
import { nothingPrevious } from './previous-instances.ts';

export interface SearchSelection extends LogSelection {
  readonly untilMs?: number | undefined;
  readonly withinMs?: number | undefined;
  readonly isJson?: boolean | undefined;
}

export async function searchLogs(
  { transport }: ApiClient,
  { kind, name }: Reference,
  selection: SearchSelection,
): Promise<LogResult> {
  const { grep, ignoreCase, previous, sinceMs, tail, untilMs } = selection;
  const { withinMs = limits.logSearchMs } = selection;
  const runs = previous ? 'previous' : undefined;
  const query = { [kind]: name, runs, grep, ignoreCase, sinceMs, untilMs, tail, withinMs };
  const path = targetOf(SEARCH_LOGS, query);
  try {
    return accept(logResultSchema, await transport.json('GET', path, { waitMs: withinMs }));
  } catch (error) {
    if (!(error instanceof CodedError) || !error.message.includes('no route')) throw error;
    throw new HintedError(
      'conflict',
      `the version of Tendril at ${transport.destination} cannot search logs`,
      [],
      `Upgrade it, or read one instance: ${transport.program} logs INSTANCE`,
    );
  }
}

/** Exits with `pending` after the lines if a site or a node has not responded. */
export async function showSearch(
  client: ApiClient,
  shell: Shell,
  target: Reference,
  selection: SearchSelection,
): Promise<void> {
  const found = await searchLogs(client, target, selection);
  const { cluster, program } = client.transport;
  const result = cluster.length > 0 ? fromChild(found, cluster.join('/'), 'cluster') : found;
  const { gaps, isTruncated, lines, unanswered } = result;
  const labels = labelInstances(client, [...lines, ...gaps]);
  const labelOf = (origin: LogOrigin) => labels.get(keyOf(origin)) ?? origin.instance;
  if (selection.isJson) await writeOutput(shell.stdout, formatJson(result));
  else {
    const printer = new LogPrinter(shell, [...labels.values()]);
    for (const one of lines) {
      const time = selection.timestamps ? `${new Date(one.atMs).toISOString()} ` : '';
      await printer.print({ type: 'line', label: labelOf(one), line: time + one.text });
    }
  }
  for (const gap of gaps) warn(shell, labelOf(gap), 'its node has discarded part of its output');
  if (isTruncated) {
    const first = new Date(lines[0]?.atMs ?? 0).toISOString();
    warn(shell, target.name, `the result is truncated to the newest ${lines.length} lines`);
    shell.stderr.write(
      `  hint: Read on with --until ${first}, or read a whole instance: ${program} logs INSTANCE\n`,
    );
  }
  for (const { name, reason } of unanswered) warn(shell, `${name} did not answer`, reason);
  if (unanswered.length > 0) throw new Exit('pending');
  if (lines.length === 0 && selection.tail !== 0 && !selection.isJson)
    await explainEmpty(client, shell, target, selection);
}

async function explainEmpty(
  client: ApiClient,
  shell: Shell,
  { kind, name }: Reference,
  { grep, previous, sinceMs, untilMs }: SearchSelection,
): Promise<void> {
  if ((grep ?? sinceMs ?? untilMs) !== undefined) {
    shell.stderr.write('No line matches. Nodes keep the output of ended instances for a day.\n');
    return;
  }
  if (previous) throw nothingPrevious(name);
  if (kind !== 'service' || (await client.instances(name)).some(({ child }) => child)) return;
  if ((await client.service(name)).wanted > 0)
    throw new CodedError('not_found', `service ${name} has no instance on a node yet`);
  throw new HintedError(
    'not_found',
    `service ${name} has no instances: it is scaled to 0`,
    [],
    `Start an instance: tendril scale ${name} 1`,
  );
}

function keyOf({ instance, node }: LogOrigin): string {
  return `${node}/${instance}`;
}

/**
 * Labels each instance with its site and the id that `get instances` shows, such as `ulm/pos-3`. If
 * that id stands for several instances in the result, the label has the numbers that differ.
 */
function labelInstances({ transport }: ApiClient, all: readonly LogOrigin[]): Map<string, string> {
  const origins = [...new Map(all.map((origin) => [keyOf(origin), origin])).values()];
  const idsOf = ({ instance, site }: LogOrigin) => {
    const parts = instance.split('.');
    const levels = (site === '' ? 0 : site.split('/').length) - transport.cluster.length;
    return parts.map((_, at) => parts.slice(0, at + 1).join('.')).slice(-1 - levels);
  };
  const users = Map.groupBy(origins.flatMap(idsOf), (id) => id);
  return new Map(
    origins.map((origin) => {
      const id = idsOf(origin).find((one) => users.get(one)?.length === 1) ?? origin.instance;
      const shown = shownIds(id, transport.namespace);
      return [keyOf(origin), origin.site === '' ? shown : `${origin.site}/${shown}`];
    }),
  );
}
