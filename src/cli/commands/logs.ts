/** `tendril logs INSTANCE | SERVICE | --node NODE` */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { formatDuration } from '../../core/base/duration.ts';
import { ID_PATTERN } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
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
import { type SearchSelection, searchLogs, showSearch } from '../logs/search-logs.ts';
import { followService } from '../logs/service-logs.ts';
import { parseTime } from '../logs/time-options.ts';
import { fateOf } from '../missing.ts';
import { withInstance } from '../names/with-instance.ts';
import { fullNameIn } from '../namespaces.ts';
import { addExamples, durationOption, wholeNumber } from '../options.ts';
import type { Shell } from '../shell.ts';

interface LogsFlags {
  readonly follow?: boolean;
  readonly grep?: string;
  readonly ignoreCase?: boolean;
  readonly tail?: number;
  /** In milliseconds since the Unix epoch. */
  readonly since?: number;
  readonly until?: number;
  readonly timestamps?: boolean;
  readonly previous?: boolean;
  readonly output?: 'text' | 'json';
  readonly timeout?: number;
  readonly node?: string;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('logs')
    .description(
      'Shows or searches the output of an instance, or of a service or an application at all sites. ' +
        'With --grep, --since or --until, includes earlier releases and ended instances, whose last output a node keeps for a day. ' +
        'For a service, each line begins with the site and the instance, and -f includes new instances. ' +
        'Exits with 7 if a site or a node did not answer. ' +
        "With --node, shows Tendril's own log on that node instead.",
    )
    .usage('[options] [name]')
    .argument(
      '[name...]',
      'instance, service, application or APPLICATION/SERVICE; if several exist: KIND/NAME',
    );
  for (const option of createOptions(shell)) command.addOption(option);
  addExamples(
    command,
    'tendril logs web-3 --tail 100',
    'tendril logs web -f',
    'tendril logs shop/db --site ulm',
    "tendril logs shop --grep 'timeout|refused' -i --since 2h",
    "tendril logs shop --since 'yesterday 22:00' --until 06:00 -o json",
    'tendril logs web --previous -n 20',
    'tendril logs --node ulm/ulm --since 1h',
  ).action((words: string[], flags: LogsFlags, called: Command) => {
    const written = words.length > 0 ? words.join('/') : undefined;
    const { follow = false, node } = flags;
    const selection = selectionOf(flags);
    if (node !== undefined && written === undefined)
      return withClient(shell, called, (client) =>
        showNode(client, shell, node, { ...selection, follow }),
      );
    if (written === undefined || node !== undefined)
      throw new InvalidArgumentError('expected either an instance or a service, or --node');
    const print = async (transport: ApiTransport, word: string) => {
      const [client, name] = [new ApiClient(transport), expandMember(word)];
      checkPrefix(name, ['instance', 'service', 'application']);
      const id = await findInstance(client, name);
      if (id !== null)
        return (follow ? followInstance : showInstance)(client, shell, id, selection);
      const target = await findTarget(client, [name]);
      if (!follow) return showSearch(client, shell, target, selection);
      // Have the pattern checked now, because the service may have no instance yet.
      if (flags.grep !== undefined) await searchLogs(client, target, { ...selection, tail: 0 });
      return followService(client, shell, target, selection);
    };
    return withTransport(shell, called, (transport) => withInstance(transport, written, print));
  });
}

function createOptions(shell: Shell): Option[] {
  const time = (end: 'since' | 'until') => (text: string) => parseTime(text, shell.nowMs(), end);
  return [
    new Option('-f, --follow', 'print new output until Ctrl-C'),
    new Option('--grep <pattern>', 'only lines that match this regular expression (RE2)')
      .argParser(onePattern)
      .conflicts('node'),
    new Option('-i, --ignore-case', 'with --grep: ignore the case of letters'),
    new Option(
      '--since <time>',
      'only lines from this time on: 10m, 14:30, yesterday or 2026-03-01T22:00',
    ).argParser(time('since')),
    new Option('--until <time>', 'only lines up to this time')
      .argParser(time('until'))
      .conflicts(['follow', 'node']),
    new Option('--tail <n>', 'the last N matching lines of each instance; also -n N').argParser(
      wholeNumber,
    ),
    new Option('-t, --timestamps', 'begin each line with its time, in UTC'),
    new Option(
      '-p, --previous',
      'output from before the last restart, or from the replaced instance',
    ).conflicts(['follow', 'node']),
    new Option('-o, --output <format>', 'output format').choices(['text', 'json']),
    new Option('--timeout <duration>', 'how long to wait for sites and nodes (default: 20s)')
      .argParser(durationOption)
      .conflicts(['follow', 'node']),
    new Option('--node <node>', "show Tendril's own log on this node: n1, or SITE/NODE"),
  ];
}

function onePattern(text: string, before: string | undefined): string {
  if (before !== undefined) throw new InvalidArgumentError("Expected one pattern, such as 'a|b'.");
  return text;
}

function selectionOf(flags: LogsFlags): SearchSelection {
  const { grep, ignoreCase, previous, since, tail, timeout, timestamps, until } = flags;
  const isJson = flags.output === 'json';
  if (isJson && (flags.follow || flags.node !== undefined))
    throw new InvalidArgumentError('-o json cannot be combined with --follow or --node');
  if (ignoreCase && grep === undefined) throw new InvalidArgumentError('-i needs --grep');
  if (since !== undefined && until !== undefined && since > until)
    throw new InvalidArgumentError('--until is earlier than --since');
  if (timeout === 0 || (timeout ?? 0) > limits.logSearchMaxMs)
    throw new InvalidArgumentError(
      `--timeout must be between 1ms and ${formatDuration(limits.logSearchMaxMs)}`,
    );
  const times = { sinceMs: since, untilMs: until, withinMs: timeout };
  return { grep, ignoreCase, isJson, previous, tail, timestamps, ...times };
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
  selection: SearchSelection,
): Promise<void> {
  const { grep, isJson, untilMs } = selection;
  const { cluster, id: shown } = selection.previous
    ? await findPreviousOf(client, id)
    : { cluster: [], id };
  if (shown !== id) shell.stderr.write(`${id} has not restarted. It replaced ${shown}:\n`);
  const path = [...client.transport.cluster, ...cluster];
  if (isJson || (grep ?? untilMs) !== undefined)
    return inCluster(client, path, (site) =>
      showSearch(site, shell, { kind: 'instance', name: shown }, selection),
    );
  let isSilent = true;
  await inCluster(client, path, async (site) => {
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
