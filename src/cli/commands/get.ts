/** `tendril get KIND [NAME...]` */

import type { Command } from 'commander';
import { DEFAULT_NAMESPACE } from '../../core/base/namespaces.ts';
import { CodedError } from '../../core/model/errors.ts';
import { INSTANCE_STATES } from '../../core/model/instance-state.ts';
import type { Labels } from '../../core/model/labels.ts';
import { matches as matchesLabels, type Selector } from '../../core/model/selector.ts';
import { withKind } from '../../services/applications/cli/find-target.ts';
import { ApiClient } from '../api/api-client.ts';
import { follow } from '../api/follow.ts';
import { withClient } from '../connect.ts';
import {
  findListNote,
  KINDS,
  type KindName,
  kindNames,
  parseKind,
  parseReferences,
  pluralOf,
  resourceKind,
} from '../kinds.ts';
import { resolveName } from '../names/resolve-names.ts';
import { withInstance } from '../names/with-instance.ts';
import { namesOfKind } from '../namespaces.ts';
import { addExamples, addOutputOption, type OutputFormat, selectorOption } from '../options.ts';
import { type CellContext, type Grid, SITE_HEAD } from '../output/columns.ts';
import { formatJson } from '../output/json.ts';
import { type NamespaceLayout, withNamespace } from '../output/namespace-rows.ts';
import { painter } from '../output/painter.ts';
import { formatRows, formatTable, widthsOf } from '../output/table.ts';
import { lineWidthOf } from '../output/wrap-text.ts';
import { checkReadable } from '../readable-namespaces.ts';
import { printable, type Shell, wantsColour } from '../shell.ts';
import { loadViewSource, type ViewEntry, type ViewSource } from '../view-source.ts';

export interface GetFlags {
  readonly output: OutputFormat;
  readonly selector?: Selector;
  readonly service?: string | undefined;
  readonly watch?: boolean;
  readonly allSites?: boolean;
  readonly allNamespaces?: boolean;
  readonly namespace?: string;
  readonly requestTimeout?: number;
  /** False with `--no-headers`. */
  readonly headers?: boolean;
}

export function register(program: Command, shell: Shell): void {
  const command = addOutputOption(program.command('get'))
    .description(
      `Lists everything of one kind, or only the given names.\n\nKinds: ${kindNames()}.\n\n` +
        '`-o yaml` prints a service as a file for `tendril apply`. `-o json` prints the API response.',
    )
    .argument('<kind>', 'kind, or KIND/NAME')
    .argument('[names...]', 'show only these; a node at a site is SITE/NODE')
    .option(
      '-l, --selector <labels>',
      'filter by labels, for example app=web,zone in (a,b),!old',
      selectorOption,
    )
    .option('--service <name>', 'show only the instances of this service')
    .option('-A, --all-sites', 'list all namespaces, including resources declared at sites')
    .option('--all-namespaces', 'list all namespaces of this orchestrator only')
    .option('-w, --watch', 'print each change until Ctrl-C')
    .option('--no-headers', 'print the table without its header');
  addExamples(
    command,
    'tendril get services',
    'tendril get services -n shop',
    'tendril get services -A',
    'tendril get instances --service web -w',
    'tendril get nodes -o wide -l zone=north',
    'tendril get service web -o yaml > web.yaml',
    "tendril get instances -o json | jq -r '.items[].node'",
  ).action(async (kind: string, names: string[], _flags: unknown, called: Command) => {
    const flags = called.optsWithGlobals<GetFlags>();
    const words = await withKind(shell, called, [kind, ...names]);
    const references = parseReferences(words, KINDS);
    const kinds = new Set(references.map((reference) => reference.kind));
    const chosen = references[0]?.kind ?? parseKind(words[0] ?? kind);
    if (kinds.size > 1) throw new CodedError('invalid_request', 'use one kind at a time');
    const written = references.map((reference) => reference.name);
    await withClient(shell, called, (client) =>
      chosen === 'instance' && written.length === 1
        ? withInstance(client.transport, written.join(), (at, name) =>
            show(shell, new ApiClient(at), chosen, [name], flags),
          )
        : show(shell, client, chosen, written, flags),
    );
  });
}

/**
 * The maximum number of rows that a table shows. Layout is slow: 100,000 rows would take minutes.
 */
const ROWS_MAX = 1_000;

/**
 * Lists the entries of a kind. Implements `tendril get`, and also `tendril node list`, `tendril
 * events` and others.
 */
export async function show(
  shell: Shell,
  client: ApiClient,
  kind: KindName,
  written: readonly string[],
  flags: GetFlags,
): Promise<void> {
  const source = await loadViewSource(kind);
  const { namespace } = client.transport;
  const names = await Promise.all(written.map((name) => resolveName(client, kind, name)));
  const service =
    flags.service === undefined ? undefined : await resolveName(client, 'service', flags.service);
  if (service !== undefined && !source.hasService)
    throw new CodedError('invalid_request', '--service works only with `get instances`');
  if (flags.selector && !source.hasLabels && kind !== 'instance')
    throw new CodedError('invalid_request', `a ${kind} has no labels`);
  const isEverywhere =
    flags.allNamespaces === true || (flags.allSites === true && flags.namespace === undefined);
  // Do not filter by namespace if names are given, because each name already determines its
  // namespace.
  const within = isEverywhere || names.length > 0 || service !== undefined ? null : namespace;
  const filterAt = (at: ApiClient) =>
    filterOf(at, kind, { names, service, within, selector: flags.selector });
  // The list of nodes always includes the nodes of all clusters.
  const isOfAll = flags.allSites === true && kind !== 'node';
  if (flags.allSites && (flags.watch || flags.output === 'yaml' || flags.output === 'name'))
    throw new CodedError(
      'invalid_request',
      '--all-sites prints only a table or JSON; for -w, -o yaml and -o name, use --site NAME',
    );
  const place = kind === 'event' || namesOfKind(kind) ? within : null;
  if (flags.watch) {
    if (place !== null && place !== DEFAULT_NAMESPACE) await checkReadable(client, kind, place);
    const layout = { kind, namespace, hasColumn: isEverywhere };
    return watch(shell, client, source, await filterAt(client), flags, layout);
  }

  const notes: string[] = [];
  const loadAt = async (at: ApiClient, only: readonly string[]) =>
    (await source.load(at, only, service, notes, flags.output === 'json')).filter(
      await filterAt(at),
    );
  const found = isOfAll
    ? await loadEverywhere(client, (at) => loadAt(at, []), flags, notes)
    : (await loadAt(client, names)).map((entry) => ({ entry, cluster: null }));
  if (found.length === 0 && place !== null && !isOfAll) await checkReadable(client, kind, place);
  const hasColumn =
    isEverywhere && found.some(({ entry }) => entry.namespace !== DEFAULT_NAMESPACE);
  let entries = found.map(({ cluster, entry }) => {
    const named = withNamespace(entry, { kind, namespace, hasColumn });
    return cluster === null ? named : withCluster(named, cluster, kind);
  });
  if (isTable(flags.output) && entries.length > ROWS_MAX) {
    notes.push(`${entries.length - ROWS_MAX} others are not shown; -o json shows all`);
    entries = entries.slice(0, ROWS_MAX);
  }
  const isSingle = names.length === 1 && !isOfAll;
  shell.stdout.write(
    await formatEntries(shell, source, kind, entries, isSingle, { ...flags, namespace }),
  );
  const listNote = findListNote(kind, client.transport.program);
  const listed = listNote ? `${resourceKind(kind).kind} resources` : pluralOf(kind);
  if (entries.length === 0 && isTable(flags.output))
    shell.stderr.write(
      `There are no ${listed}${filterText(names, flags)}${placeText(kind, within)}.\n`,
    );
  if (listNote && isTable(flags.output) && (entries.length === 0 || shell.stdout.isTTY))
    shell.stderr.write(`note: ${listNote}\n`);
  for (const note of notes) shell.stderr.write(`warning: ${printable(note)}\n`);
}

function filterText(names: readonly string[], { selector }: GetFlags): string {
  if (selector) return ' with these labels';
  return names.length > 0 ? ` named ${names.join(' or ')}` : '';
}

function placeText(kind: KindName, within: string | null): string {
  const isWorthNaming = within !== null && within !== DEFAULT_NAMESPACE && namesOfKind(kind);
  return isWorthNaming ? ` in the namespace ${within}` : '';
}

async function loadEverywhere(
  client: ApiClient,
  load: (client: ApiClient) => Promise<readonly ViewEntry[]>,
  { requestTimeout }: GetFlags,
  notes: string[],
): Promise<{ readonly entry: ViewEntry; readonly cluster: string }[]> {
  const { askAllClusters } = await import('../all-clusters.ts');
  const { answers, unanswered } = await askAllClusters(client, load, requestTimeout);
  for (const { cluster, reason } of unanswered)
    notes.push(`site ${cluster} is not included: ${reason}`);
  return answers.flatMap(({ answer, cluster }) =>
    answer
      // Skip entries that a cluster runs for its parent, because the parent already lists them.
      .filter(
        ({ view }) =>
          cluster === '' ||
          !(
            ('assignment' in view && view.assignment) ||
            ('owner' in view && view.owner === 'parent')
          ),
      )
      .map((entry) => ({ entry, cluster })),
  );
}

/** Adds the cluster as the first column, and as a field of the view. */
function withCluster(entry: ViewEntry, cluster: string, kind: KindName): ViewEntry {
  // An instance has its own SITE column, for where it runs rather than where it was declared.
  const title = kind === 'instance' ? 'FROM' : SITE_HEAD;
  return {
    ...entry,
    neededHeads: cluster === '' ? entry.neededHeads : [...entry.neededHeads, SITE_HEAD],
    view: { ...entry.view, cluster },
    grid: (context) => {
      const { head, rows } = entry.grid({ ...context, site: cluster });
      return { head: [title, ...head], rows: rows.map((row) => [cluster, ...row]) };
    },
  };
}

type Matches = (entry: ViewEntry) => boolean;

interface EntryFilter {
  readonly names: readonly string[];
  readonly service: string | undefined;
  /** The namespace to list, or null for all. */
  readonly within: string | null;
  readonly selector: Selector | undefined;
}

async function filterOf(
  client: ApiClient,
  kind: KindName,
  { names, selector, service, within }: EntryFilter,
): Promise<Matches> {
  // Labels by service name. Instances are matched by the labels of their service.
  const ofServices = new Map<string, Labels>();
  if (selector && kind === 'instance')
    for (const view of await client.services()) ofServices.set(view.name, view.labels);
  return (entry) => {
    if (names.length > 0 && !names.includes(entry.name)) return false;
    if (within !== null && (entry.namespace ?? within) !== within) return false;
    if (service !== undefined && entry.service !== service) return false;
    if (!selector) return true;
    const labels = entry.service === null ? entry.labels : [ofServices.get(entry.service) ?? {}];
    return labels.some((one) => matchesLabels(selector, one));
  };
}

function isTable(output: OutputFormat): boolean {
  return output === 'table' || output === 'wide';
}

export function cellContext(
  shell: Shell,
  output: OutputFormat,
  namespace = DEFAULT_NAMESPACE,
): CellContext {
  return {
    namespace,
    nowMs: shell.nowMs(),
    paint: painter(wantsColour(shell)),
    wide: output === 'wide',
    lineWidth: lineWidthOf(shell),
  };
}

async function formatEntries(
  shell: Shell,
  source: ViewSource,
  kind: KindName,
  entries: readonly ViewEntry[],
  single: boolean,
  { output, headers, namespace }: GetFlags,
): Promise<string> {
  if (output === 'name')
    return entries.map((entry) => printable(`${kind}/${entry.name}\n`)).join('');
  if (output === 'json')
    return formatJson(single ? entries[0]?.view : { items: entries.map((entry) => entry.view) });
  if (output === 'yaml') {
    const { formatYamlDocuments } = await import('../output/document.ts');
    return formatYamlDocuments(entries.map((entry) => entry.document()));
  }
  if (entries.length === 0) return '';
  const context = {
    ...cellContext(shell, output, namespace),
    optionalHeads: headsNeededBy(entries),
  };
  const { head, rows } = gridOfEntries(source, entries, context);
  return formatTable({ head: headers === false ? [] : head, rows }, context.lineWidth);
}

function headsNeededBy(entries: Iterable<ViewEntry>): ReadonlySet<string> {
  return new Set([...entries].flatMap(({ neededHeads }) => neededHeads));
}

function gridOfEntries(
  source: ViewSource,
  entries: readonly ViewEntry[],
  context: CellContext,
): Grid {
  return {
    head: (entries[0]?.grid(context) ?? source.head(context)).head,
    rows: entries.flatMap((entry) => entry.grid(context).rows),
  };
}

/** Prints all entries, then a row (JSON: a line, YAML: a document) for each change. */
async function watch(
  shell: Shell,
  client: ApiClient,
  source: ViewSource,
  matches: Matches,
  { output, headers }: GetFlags,
  layout: NamespaceLayout,
): Promise<void> {
  const { kind } = layout;
  const stateColumn = STATE_COLUMN + (layout.hasColumn && namesOfKind(kind) ? 1 : 0);
  if (source.watchKind === null)
    throw new CodedError('invalid_request', `${kind}s cannot be watched; omit -w`);
  const known = new Map<string, ViewEntry>();
  let table: ((rows: Grid['rows']) => string) | null = null;
  let optionalHeads: ReadonlySet<string> = new Set();
  const lost = () => void shell.stderr.write('warning: connection lost; retrying\n');
  for await (const message of follow(client, [source.watchKind], { lost })) {
    if (message.kind === 'synced') optionalHeads = headsNeededBy(known.values());
    const context = { ...cellContext(shell, output, layout.namespace), optionalHeads };
    if (message.kind === 'synced') {
      const { head, rows } = gridOfEntries(source, [...known.values()], context);
      // Reserve space for the longest state, so that later rows do not shift the columns.
      const widths =
        kind === 'instance' ? head.map((one) => (one === 'STATE' ? STATE_WIDTH : 0)) : [];
      table = growingTable(headers === false ? [] : head, widths, context.lineWidth);
      if (isTable(output)) shell.stdout.write(table(rows));
      else
        for (const entry of known.values())
          shell.stdout.write(await formatChange(kind, entry, output));
      continue;
    }
    const change = source.fromChange(message);
    if (change === null) continue;
    const before = known.get(change.name);
    const entry = change.entry ? withNamespace(change.entry, layout) : before;
    if (!entry || !matches(entry)) continue;
    if (change.entry) known.set(change.name, entry);
    else known.delete(change.name);
    if (table === null) continue;
    if (!isTable(output)) {
      if (change.entry) shell.stdout.write(await formatChange(kind, entry, output));
      continue;
    }
    const [row = []] = entry.grid(context).rows;
    const cells = change.entry
      ? row
      : row.map((cell, index) => (index === stateColumn ? 'GONE' : cell));
    shell.stdout.write(table([cells]));
  }
}

/** A longer cell widens its column for all later rows. The head is repeated if a column moves. */
function growingTable(head: Grid['head'], reserved: readonly number[], lineWidth?: number) {
  let [widths, shown] = [reserved, ''];
  return (rows: Grid['rows']): string => {
    widths = widthsOf(rows, widths);
    const [first = '', ...rest] = formatRows({ head, rows }, lineWidth, widths);
    const isNew = first.replaceAll(' ', '') !== shown;
    shown = first.replaceAll(' ', '');
    return (isNew ? first : '') + rest.join('');
  };
}

/** A deleted entry shows GONE in the second column. */
const STATE_COLUMN = 1;
const STATE_WIDTH = Math.max(...INSTANCE_STATES.map(({ length }) => length));

async function formatChange(
  kind: KindName,
  entry: ViewEntry,
  output: OutputFormat,
): Promise<string> {
  if (output === 'name') return printable(`${kind}/${entry.name}\n`);
  if (output === 'json') return formatJson(entry.view, 0);
  const { formatYaml } = await import('../output/document.ts');
  return `---\n${formatYaml(entry.document())}`;
}
