/** Formats the output of `tendril describe`. */

import { shownIds } from '../core/base/namespaces.ts';
import { formatLabels, type ResourceKind } from '../core/kinds/kind.ts';
import { isCustomKind } from '../core/kinds/registry.ts';
import { describeOrigin } from '../core/kinds/service/columns.ts';
import { formatChildState } from '../core/model/child-state.ts';
import { describeCondition } from '../core/model/conditions.ts';
import { engineNeedOf } from '../core/model/engine-need.ts';
import { CodedError } from '../core/model/errors.ts';
import type { ChildKind } from '../core/model/messages/membership.ts';
import type { NodeUsageView } from '../core/model/messages/node-use.ts';
import type { Summary } from '../core/model/messages/summary.ts';
import type { DeviceReport } from '../core/model/spec/devices.ts';
import { containerBackendOf } from '../core/model/spec/runtime-names.ts';
import { type EventView, type InstanceView, STOP_EVENT } from '../core/model/views/views.ts';
import { describeData } from '../data/cli/undo-offers.ts';
import { formatScaling } from '../services/autoscaling/cli/scaling-section.ts';
import { connectionTable, openPortTable } from '../services/connections/cli/connection-table.ts';
import { linkSection } from '../services/links/cli/link-fields.ts';
import { userSections } from '../services/self-organising/cli/user-sections.ts';
import type { ApiClient } from './api/api-client.ts';
import { inCluster } from './api/in-cluster.ts';
import { unlessForbidden } from './api/unless-forbidden.ts';
import { formatUsage } from './node-usage.ts';
import { formatAge, formatTime } from './output/age.ts';
import { readableBytes, readableCpu, readablePercent } from './output/amounts.ts';
import {
  type CellContext,
  endpoints,
  eventColumns,
  gridOf,
  instanceColumns,
  resourceColumns,
} from './output/columns.ts';
import { formatYaml } from './output/document.ts';
import { type Field, formatFields, formatSectionTable, section } from './output/fields.ts';
import { toneOf } from './output/painter.ts';
import { LINE_WIDTH, wrapText } from './output/wrap-text.ts';
import { printable } from './shell.ts';
import { isOfService, locateInstance } from './texts/services.ts';
import { writtenSpec, writtenSpecOf } from './written-service.ts';

const EVENTS_SHOWN = 10;

export async function describeService(
  client: ApiClient,
  name: string,
  context: CellContext,
): Promise<string> {
  const [service, instances, events] = await Promise.all([
    client.service(name),
    client.instances(name),
    client.events(),
  ]);
  const { lineWidth, nowMs } = context;
  const failed = service.failedUpdate;
  const subjects = events.map(({ subject }) => subject).filter((one) => isOfService(one, service));
  return [
    formatFields([
      ['Name', service.name],
      ['State', `${state(service.phase, context)}, ${service.running} of ${service.wanted} ready`],
      ...optional('Reason', service.reason),
      ...optional('Needs engine', engineNeedOf(service.spec)?.purpose ?? ''),
      ...optional('Priority', String(service.spec.priority ?? '')),
      ...optional('Labels', formatLabels(service.labels)),
      ...(service.owner === 'parent'
        ? [['From', `the ${describeOrigin(service)}; change or delete the service there`] as const]
        : []),
      ['Version', `${service.generation}, changed ${formatAge(nowMs - service.updatedAtMs)} ago`],
      ...optional(
        'Last update',
        failed ? `version ${failed.generation} failed: ${failed.reason}` : '',
      ),
      ['Created', timeAndAge(service.createdAtMs, context)],
    ]),
    section('Instances', instances.length === 0 ? 'none\n' : instanceTable(instances, context)),
    await describeData(client, service, nowMs),
    ...(service.spec.autoscale
      ? [
          section(
            'Autoscaling',
            formatScaling(service.spec.autoscale, service.scaling ?? [], nowMs, lineWidth),
          ),
        ]
      : []),
    ...(service.openPorts
      ? [section('Published', openPortTable(service.openPorts, lineWidth))]
      : []),
    ...(service.spec.uses.length > 0
      ? [section('Connections', await connectionTable(client, instances, lineWidth))]
      : []),
    ...(service.spec.selfOrganising
      ? userSections(await client.usersOf(name), lineWidth).map(([title, text]) =>
          section(title, text),
        )
      : []),
    ...instances
      .filter((instance) => instance.refusals.length > 0)
      .map((instance) => refusals(instance, context)),
    section('Spec', formatYaml(writtenSpec(service.spec))),
    eventSection(events, new Set(subjects), context),
  ].join('');
}

/** The narrow table, with the variants if there are any. */
function instanceTable(instances: readonly InstanceView[], context: CellContext): string {
  const hasVariants = instances.some(({ variant }) => variant !== undefined);
  const columns = instanceColumns.filter(
    ({ head, wide }) => !wide || (hasVariants && head === 'VARIANT'),
  );
  const narrow = columns.map(({ cell, head, isNeededBy }) => ({ cell, head, isNeededBy }));
  return formatSectionTable(
    gridOf(narrow, instances, { ...context, wide: false }),
    context.lineWidth,
  );
}

/** Formats the description of a resource whose kind has no format of its own. */
export async function describeResource(
  client: ApiClient,
  kind: ResourceKind,
  name: string,
  context: CellContext,
): Promise<string> {
  const [resource, events] = await Promise.all([client.resource(kind, name), client.events()]);
  const { head, rows } = gridOf(resourceColumns(kind), [resource], context);
  const fields = head.map(
    (title, index): Field => [
      title === 'CPU' ? title : title.charAt(0) + title.slice(1).toLowerCase(),
      // Omit what a section below shows line by line.
      title === 'PERMISSIONS' || (title === 'STATUS' && isCustomKind(kind.kind))
        ? ''
        : (rows[0]?.[index] ?? ''),
    ],
  );
  return [
    formatFields(fields.filter(([, value]) => value !== '')),
    'status' in resource && isCustomKind(kind.kind) && resource.status
      ? section('Status', formatYaml(resource.status))
      : '',
    section('Spec', formatYaml(writtenSpecOf(kind.kind, resource.spec))),
    eventSection(events, new Set([`${kind.singular}/${name}`]), context),
  ].join('');
}

export async function describeInstance(
  client: ApiClient,
  id: string,
  context: CellContext,
): Promise<string> {
  const events = await client.events();
  const stop = events.findLast(
    ({ message, subject }) => subject === `instance/${id}` && message.startsWith(STOP_EVENT),
  );
  const history = eventSection(events, new Set([`instance/${id}`]), context);
  try {
    return describePresent(await client.instance(id), context) + history;
  } catch (error) {
    if (!stop || !(error instanceof CodedError) || error.code !== 'not_found') throw error;
    const fields: Field[] = [
      ['Name', shownIds(id, context.namespace)],
      ['State', state('TERMINATED', context)],
      ...optional('Reason', stop.message.slice(STOP_EVENT.length)),
      ['Stopped', timeAndAge(stop.atMs, context)],
    ];
    return formatFields(fields) + history;
  }
}

function timeAndAge(atMs: number, { nowMs }: CellContext): string {
  return `${formatTime(atMs)}, ${formatAge(nowMs - atMs)} ago`;
}

function describePresent(instance: InstanceView, context: CellContext): string {
  const { nowMs } = context;
  const { lastFailure } = instance;
  const { node, site } = locateInstance(instance);
  const ready = instance.state === 'RUNNING' && !instance.ready ? ', not ready' : '';
  return [
    formatFields([
      ['Name', shownIds(instance.id, context.namespace)],
      ['Service', `${instance.service}, version ${instance.generation}`],
      [
        'State',
        `${state(instance.state, context)}${ready} for ${formatAge(nowMs - instance.sinceMs)}`,
      ],
      ...optional('Reason', instance.reason),
      ...optional('Site', site),
      ['Node', printable(node) || (site === '' ? 'none yet' : 'not reported')],
      ...optional('Variant', instance.variant ?? ''),
      ...optional('Addresses', endpoints(instance, true)),
      ['Restarts', String(instance.restarts)],
      ...optional('Exit code', instance.exitCode === null ? '' : String(instance.exitCode)),
      ...optional(
        'Last failure',
        lastFailure ? `${formatAge(nowMs - lastFailure.atMs)} ago: ${lastFailure.reason}` : '',
      ),
      ...optional('Replaces', shownIds(instance.replaces ?? '', context.namespace)),
      ['Created', timeAndAge(instance.createdAtMs, context)],
    ]),
    ...(instance.refusals.length > 0 ? [refusals(instance, context)] : []),
  ].join('');
}

export async function describeChild(
  client: ApiClient,
  kind: ChildKind,
  name: string,
  context: CellContext,
): Promise<string> {
  const [child, usage] = await Promise.all([
    client.child(kind, name),
    kind === 'node' ? usageOf(client, name) : null,
  ]);
  const { events, instances: here } = await readAlongPath(client, kind, name);
  const { nowMs } = context;
  const { summary } = child;
  const heard =
    child.lastHeardMs === null
      ? 'no heartbeat since its orchestrator started'
      : `last heartbeat ${formatAge(nowMs - child.lastHeardMs)} ago`;
  const fields: Field[] = [
    ['Name', child.name],
    ['Kind', child.kind],
    ['State', `${state(formatChildState(child.state), context)}, ${heard}`],
    ['Version', child.software || 'unknown'],
    ['Joined', timeAndAge(child.registeredAtMs, context)],
  ];
  if (child.pendingLabels) fields.push(['Pending labels', child.pendingLabels.join(',')]);
  if (summary) fields.push(...resourceFields(kind, summary));
  return [
    formatFields(fields),
    ...(summary?.groups ?? []).map((group, index, { length }) =>
      section(
        length > 1 ? `Group ${index + 1} of ${length} (similar nodes)` : 'Properties',
        formatFields([
          ['Architecture', group.architecture],
          ['Runtimes', group.runtimes.join(', ') || 'none'],
          ...optional('Containers', containerBackendOf(group) ?? ''),
          ...optional('Labels', formatLabels(group.labels)),
          ...optional('Position', group.position ? position(group.position, group.radiusKm) : ''),
          [
            'Free',
            group.points
              .map(
                ({ free, count }) =>
                  `${count} x ${readableCpu(free.cpuMilli)} CPU, ${readableBytes(free.memoryBytes)} memory`,
              )
              .join('\n'),
          ],
        ]),
      ),
    ),
    ...(summary?.devices ? [section('Devices', deviceTable(summary.devices, context))] : []),
    linkSection(child),
    ...(usage ? [section('Use', formatUsage(usage, context.lineWidth))] : []),
    section('Instances', childInstances(child.instances, here, context)),
    eventSection(events, new Set([`${kind}/${name}`]), context),
  ].join('');
}

interface ChildActivity {
  /** Null if the user may not list them. */
  readonly instances: readonly InstanceView[] | null;
  readonly events: readonly EventView[];
}

/**
 * Reads the instances and events of a node or a cluster such as `eu/munich/n1`. Each orchestrator
 * on this path may have declared instances that run there, and only the last one has its events. As
 * in `top`, an instance of a cluster's own service has its id prefixed with the cluster.
 */
async function readAlongPath(
  client: ApiClient,
  kind: ChildKind,
  path: string,
): Promise<ChildActivity> {
  const names = path.split('/');
  const ask = <T>(depth: number, read: (at: ApiClient) => Promise<T>): Promise<T> =>
    depth === 0
      ? read(client)
      : inCluster(client, [...client.transport.cluster, ...names.slice(0, depth)], read);
  const instancesAt = async (depth: number): Promise<InstanceView[]> => {
    const prefix = names
      .slice(0, depth)
      .map((name) => `${name}/`)
      .join('');
    const rest = path.slice(prefix.length);
    return (await ask(depth, (at) => at.instances()))
      .filter(({ child, node }) => child === rest || node === rest || node.startsWith(`${rest}/`))
      .filter(({ assignment }) => depth === 0 || assignment === undefined)
      .map((one) => ({
        ...one,
        id: prefix + one.id,
        child: prefix + one.child,
        node: one.node && prefix + one.node,
      }));
  };
  const [events, ...instances] = await Promise.all([
    ask(names.length - 1, (at) => at.events()),
    ...names.map((_, depth) => unlessForbidden(instancesAt(depth), null)),
  ]);
  return {
    instances: instances.at(-1) === null ? null : instances.flatMap((list) => list ?? []),
    events: events
      .filter(({ subject }) => subject === `${kind}/${names.at(-1)}`)
      .map((event) => ({ ...event, subject: `${kind}/${path}` })),
  };
}

/**
 * Formats the instances on a node or cluster. `instances` is null if the user may not list them.
 */
function childInstances(
  count: number,
  instances: readonly InstanceView[] | null,
  context: CellContext,
): string {
  if (instances === null) return `${count}; hidden by your role\n`;
  return instances.length === 0 ? 'none\n' : instanceTable(instances, context);
}

/** Fetches a node's resource usage. Returns null if the orchestrator has no readings for it. */
async function usageOf(client: ApiClient, node: string): Promise<NodeUsageView | null> {
  try {
    return await client.usageOf(node);
  } catch (error) {
    if (error instanceof CodedError && error.code === 'not_found') return null;
    throw error;
  }
}

function resourceFields(kind: ChildKind, summary: Summary): Field[] {
  const { nodes, free, total, load, conditions = [] } = summary;
  return [
    ...(kind === 'cluster' ? [['Nodes', String(nodes)] as const] : []),
    [
      'CPU',
      `${readableCpu(free.cpuMilli)} free of ${readableCpu(total.cpuMilli)}, ${readablePercent(load)} in use`,
    ],
    ['Memory', `${readableBytes(free.memoryBytes)} free of ${readableBytes(total.memoryBytes)}`],
    ['Disk', `${readableBytes(free.diskBytes)} free of ${readableBytes(total.diskBytes)}`],
    ...optional(
      'Conditions',
      conditions
        .flatMap((one) =>
          wrapText(describeCondition(one, kind), LINE_WIDTH - 'Conditions:  '.length),
        )
        .join('\n'),
    ),
    ...optional(
      'Devices',
      Object.entries(total.devices ?? {})
        .map(([name, count]) => `${name}: ${free.devices?.[name] ?? 0} free of ${count}`)
        .join('\n'),
    ),
  ];
}

function deviceTable(devices: readonly DeviceReport[], context: CellContext): string {
  const rows = devices.map(({ kind, model, path, user = '' }) => [kind, path, user, model]);
  return formatSectionTable(
    { head: ['KIND', 'PATH', 'USED BY', 'MODEL'], rows },
    context.lineWidth,
  );
}

function position(
  { latitude, longitude }: { latitude: number; longitude: number },
  radiusKm: number,
): string {
  return `${latitude}, ${longitude}${radiusKm > 0 ? `, within ${Math.ceil(radiusKm)} km` : ''}`;
}

function state(text: string, { paint }: CellContext): string {
  return paint[toneOf(text)](text);
}

/**
 * Builds a field that is omitted if its value is empty. The value is sanitised, because values from
 * other machines may contain escape sequences.
 */
function optional(name: string, value: string): Field[] {
  return value === '' ? [] : [[name, printable(value)]];
}

function refusals(instance: InstanceView, context: CellContext): string {
  const rows = instance.refusals.map(({ child, kind, detail }) => [child, kind, printable(detail)]);
  const waits = formatAge(context.nowMs - instance.sinceMs);
  return section(
    `Why ${shownIds(instance.id, context.namespace)} has no node (for ${waits})`,
    formatSectionTable({ head: ['CANDIDATE', 'PROBLEM', 'DETAIL'], rows }, context.lineWidth),
  );
}

export function eventSection(
  events: readonly EventView[],
  subjects: ReadonlySet<string>,
  context: CellContext,
): string {
  const own = events.filter((event) => subjects.has(event.subject));
  if (own.length === 0) return section('Events', 'none\n');
  const shown = own.slice(-EVENTS_SHOWN);
  const title =
    own.length > shown.length ? `Events (last ${shown.length} of ${own.length})` : 'Events';
  return section(
    title,
    formatSectionTable(gridOf(eventColumns, shown, context), context.lineWidth),
  );
}
