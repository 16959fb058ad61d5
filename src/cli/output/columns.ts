/** The columns of all tables. `wide` columns need `-o wide`. */

import { shownIds } from '../../core/base/namespaces.ts';
import { wordForUsers } from '../../core/base/site-word.ts';
import {
  type CellValue,
  formatLabels,
  type KindColumn,
  type ResourceKind,
  withPending,
} from '../../core/kinds/kind.ts';
import { formatChildState } from '../../core/model/child-state.ts';
import { problemsIn, ruleOf } from '../../core/model/conditions.ts';
import { describeIssuer } from '../../core/model/views/describe-token.ts';
import type { ReplicaView } from '../../core/model/views/replicas.ts';
import type {
  ChildView,
  ChosenInstance,
  EventView,
  InstanceView,
  ResourceView,
  TokenView,
  VolumeView,
} from '../../core/model/views/views.ts';
import { printable } from '../shell.ts';
import { formatEndpoint, locateInstance } from '../texts/services.ts';
import { formatAge } from './age.ts';
import { readableBytes, readableCpu, readablePercent } from './amounts.ts';
import { type Painter, type Tone, toneOf } from './painter.ts';

export interface CellContext {
  readonly nowMs: number;
  readonly paint: Painter;
  readonly wide: boolean;
  /** The width of the terminal. Absent for a pipe, so that `grep` finds a whole row. */
  readonly lineWidth?: number | undefined;
  /** The heads of the optional columns to show. Defaults to the columns that the rows need. */
  readonly optionalHeads?: ReadonlySet<string>;
  /** The namespace of the command. Its ids are shown without it. */
  readonly namespace?: string;
  /** The path of the site that returned the row, in a list of all sites. */
  readonly site?: string;
}

export interface Column<V> {
  readonly head: string;
  readonly wide?: true;
  /** If set, the column is shown only if this is true for at least one row. */
  readonly isNeededBy?: ((view: V) => boolean) | undefined;
  readonly cell: (view: V, context: CellContext) => string | Toned;
}

export interface Toned {
  readonly text: string;
  readonly tone: Tone;
}

function toned(state: string): Toned {
  return { text: state, tone: toneOf(state) };
}

function onOneLine(text: string): string {
  return text.replace(/\s+/g, ' ').trim();
}

const age = (sinceMs: number, { nowMs }: CellContext) => formatAge(nowMs - sinceMs);

/** The name, and the columns that the kind defines. */
export function resourceColumns(kind: ResourceKind): readonly Column<ResourceView>[] {
  return [{ head: 'NAME', cell: (view) => view.name }, ...kind.columns.map(toColumn)];
}

export function toColumn<V>({ head, wide, isNeededBy, value }: KindColumn<V>): Column<V> {
  return {
    head,
    ...(wide && { wide }),
    isNeededBy,
    cell: (view, context) => cellOf(value(view), context),
  };
}

function cellOf(value: CellValue, context: CellContext): string | Toned {
  if (typeof value === 'string') return value;
  if ('state' in value) return toned(value.state);
  if ('reason' in value) return onOneLine(value.reason);
  if ('sinceMs' in value) return age(value.sinceMs, context);
  return 'bytes' in value ? readableBytes(value.bytes) : readableCpu(value.cpuMilli);
}

export const SITE_HEAD = 'SITE';

export const instanceColumns: readonly Column<InstanceView>[] = [
  { head: 'NAME', cell: (view) => view.id },
  { head: 'STATE', cell: (view) => toned(view.state) },
  {
    head: SITE_HEAD,
    isNeededBy: (view) => locateInstance(view).site !== '',
    cell: (view, { site }) => [site, locateInstance(view).site].filter(Boolean).join('/'),
  },
  {
    head: 'NODE',
    // A watch that began without a SITE column shows later instances at sites with their full path.
    cell: (view, { optionalHeads }) =>
      optionalHeads?.has(SITE_HEAD) === false
        ? view.node || view.child || ''
        : locateInstance(view).node,
  },
  { head: 'ADDRESS', cell: (view, { wide }) => endpoints(view, wide) },
  { head: 'READY', cell: readiness },
  { head: 'RESTARTS', cell: (view) => String(view.restarts) },
  {
    head: 'EXIT',
    wide: true,
    cell: (view) => (view.exitCode === null ? '' : String(view.exitCode)),
  },
  { head: 'VERSION', wide: true, cell: (view) => String(view.generation) },
  { head: 'VARIANT', wide: true, cell: (view) => view.variant ?? '' },
  { head: 'REPLACES', wide: true, cell: (view) => view.replaces ?? '' },
  { head: 'SINCE', wide: true, cell: (view, context) => age(view.sinceMs, context) },
  { head: 'AGE', wide: true, cell: (view, context) => age(view.createdAtMs, context) },
  { head: 'REASON', cell: (view) => onOneLine(view.reason) },
];

export const chosenInstanceColumns: readonly Column<ChosenInstance>[] = [
  { head: 'INSTANCE', cell: (view) => view.instance },
  { head: 'ADDRESS', cell: (view) => view.address },
  { head: 'PORT', cell: (view) => String(view.port) },
  { head: 'WHY', cell: (view) => view.why },
];

function readiness({ ready, state }: InstanceView): string | Toned {
  if (state !== 'RUNNING' && state !== 'MIGRATING') return '';
  return ready ? 'yes' : { text: 'no', tone: 'warn' };
}

/**
 * Formats an instance's addresses. `10.0.0.5:31000 +1` means the first address and one more. With
 * `wide`, shows all addresses with their names.
 */
export function endpoints(view: InstanceView, wide: boolean): string {
  if (wide)
    return view.endpoints
      .map((endpoint) => `${endpoint.name}=${formatEndpoint(endpoint)}`)
      .join(',');
  const [first, ...rest] = view.endpoints;
  return first ? `${formatEndpoint(first)}${rest.length > 0 ? ` +${rest.length}` : ''}` : '';
}

const used = (
  view: ChildView,
  of: 'cpuMilli' | 'memoryBytes' | 'diskBytes',
  format: (amount: number) => string,
) => (view.summary ? `${format(view.summary.free[of])}/${format(view.summary.total[of])}` : '');

function distinct(
  view: ChildView,
  of: (group: NonNullable<ChildView['summary']>['groups'][number]) => readonly string[],
): string {
  return [...new Set(view.summary?.groups.flatMap(of) ?? [])].join(',');
}

const childColumns: readonly Column<ChildView>[] = [
  { head: 'CPU FREE', cell: (view) => used(view, 'cpuMilli', readableCpu) },
  { head: 'MEMORY FREE', cell: (view) => used(view, 'memoryBytes', readableBytes) },
  { head: 'DISK FREE', wide: true, cell: (view) => used(view, 'diskBytes', readableBytes) },
  { head: 'LOAD', cell: (view) => (view.summary ? readablePercent(view.summary.load) : '') },
  { head: 'INSTANCES', cell: (view) => String(view.instances) },
  { head: 'ARCH', wide: true, cell: (view) => distinct(view, (group) => [group.architecture]) },
  { head: 'RUNTIMES', wide: true, cell: (view) => distinct(view, (group) => group.runtimes) },
  {
    head: 'LABELS',
    wide: true,
    cell: (view) =>
      withPending(
        distinct(view, (group) => [formatLabels(group.labels)].filter(Boolean)),
        view.pendingLabels,
      ),
  },
  { head: 'VERSION', wide: true, cell: (view) => view.software },
  {
    head: 'HEARTBEAT',
    wide: true,
    cell: (view, context) => (view.lastHeardMs === null ? 'never' : age(view.lastHeardMs, context)),
  },
  { head: 'AGE', wide: true, cell: (view, context) => age(view.registeredAtMs, context) },
];

const childName: readonly Column<ChildView>[] = [
  { head: 'NAME', cell: (view) => view.name },
  {
    head: 'STATE',
    cell: (view) => {
      const labels = new Set(problemsIn(view.summary).map((one) => ruleOf(one).label));
      if (view.pendingLabels) labels.add('pending labels');
      return toned([formatChildState(view.state), ...labels].join(', '));
    },
  },
];

export const nodeColumns: readonly Column<ChildView>[] = [
  ...childName,
  ...childColumns,
  {
    head: 'TIMEOUT',
    wide: true,
    cell: ({ lostAfterMs }) => (lostAfterMs ? `${Math.round(lostAfterMs / 1_000)}s` : ''),
  },
  {
    head: 'CPU/MEMORY/DISK USE',
    wide: true,
    cell: ({ use }) => (use ? `${use.cpu}%/${use.memory}%/${use.disk}%` : ''),
  },
];

export const clusterColumns: readonly Column<ChildView>[] = [
  ...childName,
  { head: 'NODES', cell: (view) => (view.summary ? String(view.summary.nodes) : '') },
  ...childColumns,
];

export const replicaColumns: readonly Column<ReplicaView>[] = [
  { head: 'NAME', cell: (view) => view.name },
  { head: 'ROLE', cell: replicaRole },
  {
    head: 'STATE',
    cell: ({ connected, relays }) => {
      if (connected === null) return '';
      if (!connected) return { text: 'unreachable', tone: 'bad' };
      const text = relays ? `through ${relays.join(', ')}` : 'connected';
      return { text, tone: 'good' };
    },
  },
  { head: 'BEHIND', cell: (view) => (view.behind === null ? '' : String(view.behind)) },
  { head: 'ADDRESS', cell: (view) => view.url },
  // This column shows each replica's role in the terminology of RODS, chapter 3.
  {
    head: 'RODS',
    wide: true,
    cell: (view) => (view.leads ? 'leader' : view.role === 'voter' ? 'candidate' : 'replica'),
  },
  { head: 'ID', wide: true, cell: (view) => view.id },
];

function replicaRole({ leads, role, wanted }: ReplicaView): string {
  if (leads) return role === 'voter' && wanted === 'voter' ? 'leader' : 'leader, leaving';
  if (role === wanted) return role ?? 'leaving';
  return `${role ?? 'joining'}, to be ${wanted ?? 'removed'}`;
}

export const tokenColumns: readonly Column<TokenView>[] = [
  { head: 'ID', cell: (view) => view.id },
  { head: 'ROLE', cell: (view) => wordForUsers(view.role) },
  { head: 'SITE', isNeededBy: ({ name }) => name !== undefined, cell: (view) => view.name ?? '' },
  { head: 'USER', cell: (view) => view.user ?? '' },
  { head: 'ISSUER', cell: describeIssuer },
  { head: 'USES LEFT', cell: (view) => String(view.usesLeft ?? (view.user ? '' : 'any')) },
  {
    head: 'EXPIRES',
    cell: (view, { nowMs }) => {
      if (view.expiresAtMs === null) return 'never';
      return view.expiresAtMs <= nowMs
        ? { text: 'expired', tone: 'bad' }
        : `in ${formatAge(view.expiresAtMs - nowMs)}`;
    },
  },
  {
    head: 'LAST USED',
    cell: ({ lastUses: [last] = [] }, context) => (last ? `${age(last.atMs, context)} ago` : ''),
  },
  { head: 'FROM', cell: ({ lastUses = [] }) => lastUses.map(({ address }) => address).join(', ') },
  { head: 'AGE', wide: true, cell: (view, context) => age(view.createdAtMs, context) },
];

export const volumeColumns: readonly Column<VolumeView>[] = [
  { head: 'NAME', cell: (view) => view.name },
  { head: 'NODE', cell: (view) => view.child },
  {
    head: 'INSTANCE',
    cell: ({ instance, otherInstances: others = [] }, { wide }) =>
      wide || others.length === 0
        ? [instance, ...others].join(',')
        : `${instance} +${others.length}`,
  },
  { head: 'STATE', cell: (view) => view.problem ?? 'ok' },
  {
    head: 'SIZE',
    cell: ({ sizeBytes }) => (sizeBytes === undefined ? '' : readableBytes(sizeBytes)),
  },
  {
    head: 'LAST COPY',
    cell: ({ backup, protection }, context) => {
      const { reason, state = 'none' } = protection ?? {};
      const last = backup?.copiedAtMs === undefined ? 'none' : age(backup.copiedAtMs, context);
      if (state === 'unprotected') return { text: `${last}, unprotected: ${reason}`, tone: 'bad' };
      return state === 'backed-up' ? last : state;
    },
  },
  { head: 'AGE', wide: true, cell: (view, context) => age(view.createdAtMs, context) },
  { head: 'ID', wide: true, cell: (view) => view.id ?? '' },
  {
    head: 'VERIFIED',
    wide: true,
    cell: ({ backup }, context) =>
      backup?.verifiedAtMs === undefined ? '' : age(backup.verifiedAtMs, context),
  },
  {
    head: 'BACKUP-PROBLEM',
    wide: true,
    cell: ({ backup }) => backup?.verifyProblem ?? backup?.problem ?? '',
  },
];

export const eventColumns: readonly Column<EventView>[] = [
  { head: 'AGE', cell: (view, context) => age(view.atMs, context) },
  {
    head: 'LEVEL',
    cell: (view) => (view.level === 'warning' ? { text: view.level, tone: 'warn' } : view.level),
  },
  { head: 'SUBJECT', cell: (view) => view.subject.replace(/^\w+/, wordForUsers) },
  { head: 'MESSAGE', cell: (view) => onOneLine(view.message) },
];

export interface Grid {
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export function gridOf<V>(
  columns: readonly Column<V>[],
  views: readonly V[],
  context: CellContext,
): Grid {
  const optional = context.optionalHeads ?? new Set(neededHeads(columns, views));
  const shown = columns.filter(
    ({ head, isNeededBy, wide }) => (context.wide || !wide) && (!isNeededBy || optional.has(head)),
  );
  return {
    head: shown.map((column) => column.head),
    rows: views.map((view) => shown.map((column) => painted(column.cell(view, context), context))),
  };
}

/** Returns the heads of the optional columns that at least one of the views needs. */
export function neededHeads<V>(columns: readonly Column<V>[], views: readonly V[]): string[] {
  return columns.flatMap(({ head, isNeededBy }) =>
    isNeededBy && views.some(isNeededBy) ? head : [],
  );
}

function painted(cell: string | Toned, { namespace, paint }: CellContext): string {
  const text = printable(shownIds(typeof cell === 'string' ? cell : cell.text, namespace));
  return typeof cell === 'string' ? text : paint[cell.tone](text);
}
