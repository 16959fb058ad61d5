/**
 * Where users find a service, for DNS (ADR 0047): its ready instances, those at other sites, and
 * the users that were moved.
 */

import { minBy } from '../../../core/base/collections/min-by.ts';
import { distanceKm } from '../../../core/capacity/geo.ts';
import type { InstanceReport } from '../../../core/model/messages/messages.ts';
import type { Destination, ServiceDirectory } from '../../../core/model/spec/self-organising.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { instancesOfOwnSite, isSite, staysInSite } from '../../connections/core/site-scope.ts';
import { activeAssignments } from '../../reconcile/core/assignments.ts';
import {
  type DestinationWithCapacity,
  destinationsInGrid,
  destinationsOf,
  positionOfInstance,
} from './destinations.ts';
import type { UserContext } from './user-context.ts';

/**
 * Builds the directory for the service that users know as `name`. In a cluster, a local service
 * takes precedence over the parent's service of the same name. Returns null if there is neither.
 */
export function serviceDirectory(
  name: string,
  context: ViewContext,
  users: UserContext,
): ServiceDirectory | null {
  const { observations, state } = context;
  const own = state.services.get(name);
  const services = own ? [own] : state.servicesOfParent(name);
  const isPerSite = services.some((one) => staysInSite(one)) || context.published.isPerSite(name);
  const isLocal = isPerSite && isSite(state); // connections/stay-in-site
  const published = publishedDestinations(name, context, isLocal);
  if (services.length === 0 && published.length === 0 && !isLocal) return null;
  const all = services.flatMap(({ key }) => state.instancesOf(key));
  const instances = isLocal ? instancesOfOwnSite(state, all) : all;
  const destinations = instances.flatMap((one) =>
    destinationsOf(one, state.specOf(one), observations),
  );
  for (const { id } of services.flatMap(activeAssignments))
    destinations.push(...destinationsInGrid(users.siblingsOf(id)));
  const reports = instances
    .filter((one) => observations.isReady(one))
    .flatMap((one) => observations.reportOf(one) ?? []);
  const moves = new Map<string, DestinationWithCapacity>();
  const movesInside = new Map<string, DestinationWithCapacity>();
  for (const { id, usage } of reports)
    for (const { address, network, port } of usage?.moves ?? []) {
      const destination = findOrAdd(destinations, { address, port });
      moves.set(network, destination);
      movesInside.set(`${id} ${network}`, destination);
    }
  for (const { network, to } of services.flatMap((service) => service.moves ?? [])) {
    // A cluster may have moved the users on to another of its copies.
    const destination =
      movesInside.get(`${to} ${network}`) ??
      nearestTo(network, destinationsAt(to, destinations), users);
    if (destination) moves.set(network, destination);
  }
  const mayEnd = own?.specs.get(own.generation)?.selfOrganising?.min === 0;
  return {
    service: name,
    destinations: destinations.map(({ hasCapacity, ...destination }) => destination),
    ...(published.length > 0 && { published }),
    ...(isLocal && { staysInSite: true }),
    moves: [...moves].map(([network, destination]) => ({
      network,
      destination: destinations.indexOf(destination),
    })),
    measured: services.some(isMeasured)
      ? reports.flatMap((report) => roundTripsIn(report, destinations, users))
      : [],
    startsOnDemand: mayEnd && destinations.length === 0,
  };
}

function publishedDestinations(
  name: string,
  { observations, published, state }: ViewContext,
  isLocal: boolean,
): Destination[] {
  const ports = published.openPortsOf(name).filter(({ at }) => !isLocal || at === '');
  return ports.map(({ address, at, port }, number) => {
    const [child = ''] = at.split('/');
    const position = positionOfInstance({ child }, observations);
    // This name is also used as a DNS label.
    const instance = `published-${number + 1}.${at.split('/').at(-1) || state.name}`;
    return { instance, address, port, ...(position && { position }) };
  });
}

function isMeasured({ generation, specs }: ServiceRecord): boolean {
  return specs.get(generation)?.selfOrganising?.distance === 'measured';
}

function roundTripsIn(
  { id, usage }: InstanceReport,
  destinations: readonly DestinationWithCapacity[],
  users: UserContext,
): ServiceDirectory['measured'] {
  const possible = destinationsAt(id, destinations);
  return (usage?.users ?? []).flatMap(({ latencyMs, network }) => {
    // Assume the nearest copy, because a cluster does not report which of its copies took the
    // measurement.
    const destination = nearestTo(network, possible, users);
    return destination
      ? { network, destination: destinations.indexOf(destination), latencyMs }
      : [];
  });
}

/**
 * Returns the destinations that belong to an instance. An instance that runs in a cluster can have
 * several.
 */
function destinationsAt(
  instance: string,
  destinations: readonly DestinationWithCapacity[],
): readonly DestinationWithCapacity[] {
  return destinations.filter((destination) => destination.instance === instance);
}

export function nearestTo(
  network: string,
  destinations: readonly DestinationWithCapacity[],
  { positionOf }: UserContext,
): DestinationWithCapacity | null {
  const user = positionOf(network);
  return minBy(destinations, ({ position }) =>
    user && position ? distanceKm(user, position) : Number.MAX_VALUE,
  );
}

/**
 * Finds the destination with this address, or adds it. A cluster may have moved users to an address
 * that its grid does not show.
 */
function findOrAdd(
  destinations: DestinationWithCapacity[],
  { address, port }: Pick<Destination, 'address' | 'port'>,
): DestinationWithCapacity {
  const found = destinations.find(
    (destination) => destination.address === address && destination.port === port,
  );
  if (found) return found;
  const added = { instance: `${address}:${port}`, address, port, hasCapacity: true };
  destinations.push(added);
  return added;
}
