/** `tendril logs INSTANCE | SERVICE | --node NODE` */

import { once } from 'node:events';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseDurationMs } from '../../core/base/duration.ts';
import { ID_PATTERN } from '../../core/base/ids.ts';
import { FULL_NAME_PATTERN } from '../../core/base/namespaces.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { InstanceState } from '../../core/model/instance-state.ts';
import { type LogOptions, nodeLogsPath } from '../../core/model/views/log-options.ts';
import type { ApiClient } from '../api/api-client.ts';
import { follow } from '../api/follow.ts';
import { followLogs } from '../api/follow-logs.ts';
import { inCluster } from '../api/in-cluster.ts';
import type { StreamOptions } from '../api/transport.ts';
import { withClient } from '../connect.ts';
import { Exit } from '../exit-codes.ts';
import { HintedError } from '../hinted-error.ts';
import { checkPrefix, nameOf } from '../kinds.ts';
import { fateOf } from '../missing.ts';
import { fullNameIn } from '../namespaces.ts';
import { addExamples, wholeNumber } from '../options.ts';
import { painter } from '../output/painter.ts';
import { findPreviousOf, findPreviousOfService } from '../previous-instances.ts';
import { type Output, printable, type Shell, wantsColour } from '../shell.ts';

interface LogsFlags {
  readonly follow?: boolean;
  readonly tail?: number;
  /** In milliseconds since the Unix epoch. */
  readonly since?: number;
  readonly timestamps?: boolean;
  readonly previous?: boolean;
  readonly node?: string;
}

type Selection = Omit<LogOptions, 'follow'>;

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('logs')
    .description(
      'Shows the output of an instance, or of all instances of a service. ' +
        'A node keeps the last output of a stopped instance for a day. ' +
        'For a service, each line begins with the name of the instance, and -f includes new instances. ' +
        "With --node, shows Tendril's own log on that node instead.",
    )
    .argument('[name]', 'instance or service; if both exist: instance/NAME or service/NAME')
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
    'tendril logs web --since 10m --timestamps',
    'tendril logs web --previous -n 20',
    'tendril logs --node ulm/ulm --since 1h',
  ).action((name: string | undefined, flags: LogsFlags, called: Command) => {
    const { follow = false, node, previous, since, tail, timestamps } = flags;
    const selection = { previous, sinceMs: since, tail, timestamps };
    if (node !== undefined && name === undefined)
      return withClient(shell, called, (client) =>
        showNode(client, shell, node, { ...selection, follow }),
      );
    if (name === undefined || node !== undefined)
      throw new InvalidArgumentError('expected either an instance or a service, or --node');
    checkPrefix(name, ['instance', 'service']);
    return withClient(shell, called, async (client) => {
      const id = await findInstance(client, name);
      if (id !== null) await (follow ? followInstance : showInstance)(client, shell, id, selection);
      else
        await (follow ? followService : showService)(
          client,
          shell,
          fullNameIn(client, 'service', name),
          selection,
        );
    });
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
  const warn = (text: string) => void shell.stderr.write(`warning: ${path.join('/')}: ${text}\n`);
  return inCluster(client, path.slice(0, -1), async ({ transport }) => {
    const logs = (node: string, query: LogOptions & StreamOptions) =>
      transport.stream(nodeLogsPath(node, query), 'text/plain', query);
    let hasConnected = false;
    const lines = options.follow
      ? followLogs({ logs, transport }, name, {
          ...options,
          // Wait for a node that restarts, but fail at once if it is offline from the start.
          isPatient: () => hasConnected,
          lost: () => {
            hasConnected = true;
            warn('connection lost; retrying');
          },
          missing: () => warn('some lines may be missing here'),
        })
      : logs(name, options);
    for await (const bytes of lines) await write(shell.stdout, bytes);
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
  selection: Selection,
): Promise<void> {
  const shown = selection.previous ? await findPreviousOf(client, id) : id;
  if (shown !== id) shell.stderr.write(`${id} has not restarted. It replaced ${shown}:\n`);
  let isSilent = true;
  for await (const bytes of client.logs(shown, { ...selection, follow: false })) {
    isSilent = false;
    await write(shell.stdout, bytes);
  }
  if (!isSilent || selection.tail === 0) return;
  const isAll = selection.sinceMs === undefined && !selection.previous;
  shell.stderr.write(`${shown} has no output ${isAll ? 'yet' : 'from that time'}.\n`);
}

async function followInstance(
  client: ApiClient,
  shell: Shell,
  id: string,
  selection: Selection,
): Promise<void> {
  for await (const bytes of followed(client, shell, id, selection))
    await write(shell.stdout, bytes);
  shell.stderr.write(`${(await fateOf(client, id)) ?? `${id} has exited`}.\n`);
}

/**
 * Prints the logs of a service one instance at a time, so that each instance's lines stay together.
 * Fails if no instance responds.
 */
async function showService(
  client: ApiClient,
  shell: Shell,
  service: string,
  selection: Selection,
): Promise<void> {
  const ids = await (selection.previous ? findPreviousOfService : findPlaced)(client, service);
  const copier = new LogPrinter(shell, ids);
  let hasRead = false;
  for (const id of ids)
    if (await copier.copy(id, client.logs(id, { ...selection, follow: false }))) hasRead = true;
  if (!hasRead) throw new Exit('failed');
}

async function findPlaced(client: ApiClient, service: string): Promise<readonly string[]> {
  const [instances, { wanted }] = await Promise.all([
    client.instances(service),
    client.service(service),
  ]);
  const ids = instances
    .filter((instance) => instance.child !== null)
    .map((instance) => instance.id);
  if (ids.length === 0 && wanted === 0)
    throw new HintedError(
      'not_found',
      `service ${service} has no instances: it is scaled to 0`,
      [],
      `Start an instance: tendril scale ${service} 1`,
    );
  if (ids.length === 0)
    throw new CodedError('not_found', `service ${service} has no instance on a node yet`);
  return ids;
}

/**
 * The states in which an instance has no output yet, because its node has not begun to start it.
 */
const UNSTARTED: ReadonlySet<InstanceState> = new Set([
  'REQUESTED',
  'SCHEDULED_CLUSTER',
  'SCHEDULED_NODE',
  'REFUSED',
]);

/** An instance in one of these states does not run again. */
const LEAVING: ReadonlySet<InstanceState> = new Set(['STOPPING', 'TERMINATED']);

/** Follows all current and future instances. Resolves when the service is deleted. */
async function followService(
  client: ApiClient,
  shell: Shell,
  service: string,
  selection: Selection,
): Promise<void> {
  await client.service(service);
  const copier = new LogPrinter(shell);
  const open = new Map<string, Promise<void>>();
  const known = new Set<string>();
  const over = new Set<string>();
  const present = new Set<string>();
  let isSynced = false;
  const patience = { lost: () => {}, isPatient: () => true };
  for await (const message of follow(client, ['service', 'instance'], patience)) {
    if (message.kind === 'synced') {
      isSynced = true;
      if (known.size === 0) shell.stderr.write(`No instance of ${service} has started yet.\n`);
    }
    if (message.kind === 'service' && message.name === service && message.view === null) break;
    if (message.kind === 'instance' && message.view === null) present.delete(message.name);
    if (message.kind !== 'instance' || message.view?.service !== service) continue;
    const { id, state } = message.view;
    const isNew = !known.has(id);
    if (open.has(id) || UNSTARTED.has(state) || (!isNew && (over.has(id) || LEAVING.has(state))))
      continue;
    known.add(id);
    present.add(id);
    if (isNew && isSynced) shell.stderr.write(`${id} has started.\n`);
    // The output may be reopened after an error, or if it was empty before. Choose `tail` so that
    // no line is printed twice.
    const tail = isSynced ? (copier.hasCopied(id) ? 0 : undefined) : selection.tail;
    const output = followed(client, shell, id, { ...selection, tail }, () => present.has(id));
    const copy = copier.copy(id, output).then((isWhole) => {
      open.delete(id);
      if (isWhole && copier.hasCopied(id)) over.add(id);
    });
    open.set(id, copy);
    // Suppress the unhandled rejection for now. The error is rethrown below and fails the command.
    copy.catch(() => undefined);
  }
  present.clear();
  await Promise.all(open.values());
  shell.stderr.write(`${service} was deleted.\n`);
}

function followed(
  client: ApiClient,
  shell: Shell,
  id: string,
  selection: Selection,
  isPatient?: () => boolean,
): AsyncGenerator<Uint8Array> {
  const warn = (text: string) => void shell.stderr.write(`warning: ${id}: ${text}\n`);
  return followLogs(client, id, {
    ...selection,
    isPatient,
    lost: () => warn('connection lost; retrying'),
    missing: () => warn('some output is missing here because the node deleted it'),
  });
}

/** Writes the lines of several instances. Each line begins with the name of its instance. */
class LogPrinter {
  readonly #shell: Shell;
  readonly #copied = new Set<string>();
  #width: number;

  /**
   * `ids` lists the instances that are known at the start, so that their line prefixes can be
   * aligned.
   */
  constructor(shell: Shell, ids: readonly string[] = []) {
    this.#shell = shell;
    this.#width = Math.max(0, ...ids.map((id) => id.length));
  }

  hasCopied(id: string): boolean {
    return this.#copied.has(id);
  }

  /**
   * Prints an instance's output, and resolves to true at its end. If the output cannot be read, for
   * example because the node is unreachable, prints a warning and resolves to false.
   */
  async copy(id: string, output: AsyncIterable<Uint8Array>): Promise<boolean> {
    const { place } = painter(wantsColour(this.#shell));
    this.#width = Math.max(this.#width, id.length);
    try {
      for await (const line of linesOf(output)) {
        this.#copied.add(id);
        await write(this.#shell.stdout, `${place(id.padEnd(this.#width))} | ${line}\n`);
      }
      return true;
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      this.#shell.stderr.write(`warning: ${printable(`${id}: ${error.message}`)}\n`);
      return false;
    }
  }
}

/** A longer line is split into pieces, so that it cannot exhaust memory. */
const LINE_CHARACTERS_MAX = 64 * 1024;

async function* linesOf(stream: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of stream) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
    if (rest.length > LINE_CHARACTERS_MAX) {
      yield rest;
      rest = '';
    }
  }
  if (rest !== '') yield rest;
}

/** Writes `data`, waiting for a slow reader such as a pager instead of buffering without limit. */
async function write(output: Output, data: string | Uint8Array): Promise<void> {
  if (!output.write(data)) await once(output, 'drain');
}
