/**
 * Where users of a service can be sent: its ready instances, and for an instance of a cluster the
 * cells of the cluster's grid.
 */

import { gridOf } from '../../../core/capacity/grid.ts';
import type { Endpoint, InstanceReport } from '../../../core/model/messages/messages.ts';
import { isRestricted, LOOPBACK_ONLY } from '../../../core/model/spec/fields.ts';
import type {
  CapacityGrid,
  Destination,
  GridCell,
  InstanceUsage,
} from '../../../core/model/spec/self-organising.ts';
import type { Position, ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { Addition, InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { centreOf } from '../../../core/placement/policy-query.ts';

/** The minimum free CPU, in percent, that an instance needs to be given more users. */
const MIN_FREE_CPU = 15;

export interface MeasuredInstance {
  readonly instance: InstanceRecord;
  readonly report: InstanceReport;
  readonly usage: InstanceUsage;
  readonly grid: CapacityGrid | null;
}

export interface DestinationWithCapacity extends Destination {
  readonly hasCapacity: boolean;
}

export function destinationsOf(
  instance: InstanceRecord,
  spec: ServiceSpec,
  observations: Observations,
): readonly DestinationWithCapacity[] {
  const report = observations.isReady(instance) ? observations.reportOf(instance) : null;
  if (!report) return [];
  const { grid, overload } = report.usage ?? {};
  if (grid && grid.cells.length > 0) return destinationsInGrid(grid, instance.id);
  const endpoints = endpointsForUsers(report.endpoints, spec);
  const ports = portsOf(endpoints, spec);
  const endpoint = userEndpoint(endpoints, spec);
  if (!endpoint) return [];
  const { address, port } = endpoint;
  const position = positionOfInstance(instance, observations);
  const hasCapacity = overload === undefined;
  return [
    { instance: instance.id, address, port, ports, ...(position ? { position } : {}), hasCapacity },
  ];
}

/**
 * Returns the endpoints that users can connect to, omitting ports that are only reachable from the
 * same machine or from other services.
 */
function endpointsForUsers(
  endpoints: readonly Endpoint[],
  { ports }: ServiceSpec,
): readonly Endpoint[] {
  const closed = ports.flatMap((port) =>
    isRestricted(port) || port.hostAddress === LOOPBACK_ONLY ? port.name : [],
  );
  return endpoints.filter(({ name }) => !closed.includes(name));
}

function portsOf(endpoints: readonly Endpoint[], spec: ServiceSpec): Destination['ports'] {
  const protocols = new Map(spec.ports.map(({ name, protocol }) => [name, protocol]));
  return endpoints.map(({ name, port }) => ({
    name,
    port,
    protocol: protocols.get(name) ?? 'tcp',
  }));
}

/**
 * Returns one destination per grid cell. `instance` is the id of the instance whose cluster
 * reported the grid. It is omitted for sibling clusters, whose instance ids are unknown here, and
 * the address is used as the id instead.
 */
export function destinationsInGrid(
  grid: CapacityGrid | null,
  instance?: string,
): readonly DestinationWithCapacity[] {
  return (grid?.cells ?? []).map(({ best }) => ({
    instance: instance ?? `${best.address}:${best.port}`,
    address: best.address,
    port: best.port,
    position: best.position,
    hasCapacity: hasCapacity(best),
  }));
}

export function hasCapacity({ freeCpu }: GridCell['best']): boolean {
  return freeCpu >= MIN_FREE_CPU;
}

/** The address of the first TCP port. */
export function userEndpoint(
  endpoints: readonly Endpoint[],
  { ports }: ServiceSpec,
): Endpoint | undefined {
  const port = ports.find(({ protocol }) => protocol === 'tcp');
  return endpoints.find(({ name }) => name === port?.name) ?? endpoints[0];
}

/** The ready instances that report how they are used. */
export function measuredInstances(
  instances: readonly InstanceRecord[],
  {
    observations,
    state,
  }: { readonly observations: Observations; readonly state: OrchestratorState },
): readonly MeasuredInstance[] {
  return instances.flatMap((instance) => {
    const report = observations.isReady(instance) ? observations.reportOf(instance) : null;
    if (!report?.usage) return [];
    const grid = gridOfInstance(instance, report, state.specOf(instance), observations);
    return { instance, report, usage: report.usage, grid };
  });
}

/** The position of the machine that runs the instance, or the centre of its cluster. */
export function positionOfInstance(
  { child }: Pick<InstanceRecord, 'child'>,
  observations: Observations,
): Position | null {
  return centreOf(observations.children.get(child ?? '')?.summary?.groups ?? []);
}

/**
 * Returns the instance's capacity grid, or null if its machine has no position or reports no usage.
 */
export function gridOfInstance(
  instance: InstanceRecord,
  report: InstanceReport,
  spec: ServiceSpec,
  observations: Observations,
): CapacityGrid | null {
  const { usage } = report;
  if (!usage) return null;
  if (usage.grid) return usage.grid;
  const position = positionOfInstance(instance, observations);
  const endpoint = userEndpoint(report.endpoints, spec);
  if (!position || !endpoint) return null;
  const { address, port } = endpoint;
  const isOverloaded = usage.overload !== undefined;
  return gridOf({ position, address, port, use: usage.resources, isOverloaded });
}

/** The placement hint that keeps a successor near the users of the instance that it replaces. */
export function additionOfSuccessor(
  replaces: InstanceRecord,
  observations: Observations,
): Addition | undefined {
  const near = positionOfInstance(replaces, observations);
  const { addition = { cause: 'demand', withinKm: null } } = replaces;
  return near ? { ...addition, near, withinKm: null } : replaces.addition;
}
