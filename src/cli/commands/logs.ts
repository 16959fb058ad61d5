/** `tendril logs INSTANCE | SERVICE | --node NODE` */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseDurationMs } from '../../core/base/duration.ts';
import { ID_PATTERN } from '../../core/base/ids.ts';
import { FULL_NAME_PATTERN } from '../../core/base/namespaces.ts';
import { CodedError } from '../../core/model/errors.ts';
import { type LogOptions, nodeLogsPath } from '../../core/model/views/log-options.ts';
import { findTarget } from '../../services/applications/cli/find-target.ts';
import { ApiClient } from '../api/api-client.ts';
import { followLogs } from '../api/follow-logs.ts';
import { inCluster } from '../api/in-cluster.ts';
import type { ApiTransport, StreamOptions } from '../api/transport.ts';
import { withClient, withTransport } from '../connect.ts';
import { checkPrefix, expandMember, nameOf } from '../kinds.ts';
import {
  followOutput,
  type LogSelection,
  warn,
  warnOfRetry,
  writeOutput,
} from '../logs/log-printer.ts';
import { findPreviousOf } from '../logs/previous-instances.ts';
import { followService, showService } from '../logs/service-logs.ts';
import { fateOf } from '../missing.ts';
import { withInstance } from '../names/with-instance.ts';
import { fullNameIn } from '../namespaces.ts';
import { addExamples, wholeNumber } from '../options.ts';
import type { Shell } from '../shell.ts';

interface LogsFlags {
  readonly follow?: boolean;
  readonly tail?: number;
  /** In milliseconds since the Unix epoch. */
  readonly since?: number;
  readonly timestamps?: boolean;
  readonly previous?: boolean;
  readonly node?: string;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('logs')
    .description(
      'Shows the output of an instance, or of all instances of a service or an application. ' +
        'A node keeps the last output of a stopped instance for a day. ' +
        'For a service, each line begins with the site and the instance, and -f includes new instances. ' +
        "With --node, shows Tendril's own log on that node instead.",
    )
    .usage('[options] [name]')
    .argument(
      '[name...]',
      'instance, service, application or APPLICATION/SERVICE; if several exist: KIND/NAME',
    )
    .addOption(
      new Option(
        '--node <node>',
        "show Tendril's own log on this node: n1, or SITE/NODE",
      ).conflicts('previous'),
    )
    .option('-f, --follow', 'print new output until Ctrl-C')
    .option('--tail <n>', 'start with the last N lines; also -n N', wholeNumber)
    .option('--since <time>', 'only newer lines: 10m, or 2026-03-01T22:00', (text) =>
      parseSince(text, shell.nowMs()),
    )
    .option('-t, --timestamps', 'begin each line with its time, in UTC')
    .addOption(
      new Option(
        '-p, --previous',
        'output from before the last restart, or from the replaced instance',
      ).conflicts('follow'),
    );
  addExamples(
    command,
    'tendril logs web-3 --tail 100',
    'tendril logs web -f',
    'tendril logs shop/db',
    'tendril logs pos --site ulm',
    'tendril logs web --since 10m --timestamps',
    'tendril logs web --previous -n 20',
    'tendril logs --node ulm/ulm --since 1h',
  ).action((words: string[], flags: LogsFlags, called: Command) => {
    const written = words.length > 0 ? words.join('/') : undefined;
    const { follow = false, node, previous, since, tail, timestamps } = flags;
    const selection = { previous, sinceMs: since, tail, timestamps };
    if (node !== undefined && written === undefined)
      return withClient(shell, called, (client) =>
        showNode(client, shell, node, { ...selection, follow }),
      );
    if (written === undefined || node !== undefined)
      throw new InvalidArgumentError('expected either an instance or a service, or --node');
    const print = async (transport: ApiTransport, target: string) => {
      const [client, name] = [new ApiClient(transport), expandMember(target)];
      checkPrefix(name, ['instance', 'service', 'application']);
      const id = await findInstance(client, name);
      if (id !== null) await (follow ? followInstance : showInstance)(client, shell, id, selection);
      else
        await (follow ? followService : showService)(
          client,
          shell,
          await findTarget(client, [name]),
          selection,
        );
    };
    return withTransport(shell, called, (transport) => withInstance(transport, written, print));
  });
}

/**
 * Parses `--since`, which is either a duration before now or a date. A date without a time zone is
 * in local time.
 */
function parseSince(text: string, nowMs: number): number {
  const durationMs = parseDurationMs(text);
  if (durationMs !== null) return Math.max(0, Math.round(nowMs - durationMs));
  // Append a time, because JavaScript parses a bare date as UTC rather than local time.
  const written = text.length === 10 ? `${text}T00:00` : text;
  const atMs = /^\d{4}-\d\d-\d\d[T ]\d/.test(written) ? Date.parse(written) : Number.NaN;
  if (atMs >= 0) return atMs;
  throw new InvalidArgumentError(
    'Expected a duration such as 10m, or a time such as 2026-03-01T22:00.',
  );
}

/** Prints Tendril's own log on a node. `written` is a name or a path, such as `ulm/till-1`. */
function showNode(
  client: ApiClient,
  shell: Shell,
  written: string,
  options: LogOptions,
): Promise<void> {
  const path = [...client.transport.cluster, ...nameOf('node', written).split('/')];
  const name = path.at(-1) ?? '';
  const label = path.join('/');
  return inCluster(client, path.slice(0, -1), async ({ transport }) => {
    const logs = (node: string, query: LogOptions & StreamOptions) =>
      transport.stream(nodeLogsPath(node, query), 'text/plain', query);
    let hasConnected = false;
    const lines = options.follow
      ? followLogs({ logs, transport }, name, {
          ...options,
          // Wait for a node that restarts, but fail at once if it is offline from the start.
          isPatient: () => hasConnected,
          lost: (cause) => {
            hasConnected = true;
            warnOfRetry(shell, label, cause);
          },
          missing: () => warn(shell, label, 'some lines may be missing here'),
        })
      : logs(name, options);
    for await (const bytes of lines) await writeOutput(shell.stdout, bytes);
  });
}

/** Resolves the user's argument to an instance id. Returns null if it names a service instead. */
async function findInstance(client: ApiClient, written: string): Promise<string | null> {
  if (nameOf('service', written) !== written) return null;
  if (!ID_PATTERN.test(nameOf('instance', written))) return null;
  const id = fullNameIn(client, 'instance', written);
  // The id of an instance in a cluster, such as `web-1.2`, is not a valid name of a service.
  const isNamed = nameOf('instance', written) === written && FULL_NAME_PATTERN.test(written);
  if (isNamed && written.includes('.')) return null;
  try {
    return (await client.instance(id)).id;
  } catch (error) {
    if (!isMissing(error)) throw error;
    if (isNamed && (await isService(client, fullNameIn(client, 'service', written)))) return null;
    // The node may still have the output of an instance that was removed.
    if ((await fateOf(client, id)) !== null) return id;
    if (!isNamed) throw error;
    return null;
  }
}

async function isService(client: ApiClient, name: string): Promise<boolean> {
  try {
    await client.service(name);
    return true;
  } catch (error) {
    if (!isMissing(error)) throw error;
    return false;
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof CodedError && error.code === 'not_found';
}

async function showInstance(
  client: ApiClient,
  shell: Shell,
  id: string,
  selection: LogSelection,
): Promise<void> {
  const { cluster, id: shown } = selection.previous
    ? await findPreviousOf(client, id)
    : { cluster: [], id };
  if (shown !== id) shell.stderr.write(`${id} has not restarted. It replaced ${shown}:\n`);
  let isSilent = true;
  await inCluster(client, [...client.transport.cluster, ...cluster], async (site) => {
    for await (const bytes of site.logs(shown, { ...selection, follow: false })) {
      isSilent = false;
      await writeOutput(shell.stdout, bytes);
    }
  });
  if (!isSilent || selection.tail === 0) return;
  const isAll = selection.sinceMs === undefined && !selection.previous;
  shell.stderr.write(`${shown} has no output ${isAll ? 'yet' : 'from that time'}.\n`);
}

async function followInstance(
  client: ApiClient,
  shell: Shell,
  id: string,
  selection: LogSelection,
): Promise<void> {
  for await (const bytes of followOutput(client, shell, { id, label: id }, selection))
    await writeOutput(shell.stdout, bytes);
  shell.stderr.write(`${(await fateOf(client, id)) ?? `${id} has exited`}.\n`);
}
