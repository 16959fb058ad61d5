/**
 * Chooses the instance of a service that a user gets (ADR 0047). All replicas choose the same one:
 *
 *   1. where the users of this network were moved to
 *   2. the fastest one, if round trips from this network are known
 *   3. the nearest one
 *   4. any, but always the same one for the same network
 *
 * A user who reaches no instance gets a published port of the service.
 */
import { minBy } from '../../../core/base/collections/min-by.ts';
import { isPrivateAddress, networkOf } from '../../../core/base/networks.ts';
import { textHash } from '../../../core/base/text-hash.ts';
import { distanceKm } from '../../../core/capacity/geo.ts';
import type { Destination, ServiceDirectory } from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';

export interface QueryingUser {
  readonly address: string;
  /** Null if the position is unknown. */
  readonly position: Position | null;
}

export interface ChosenDestination {
  readonly destination: Destination;
  /** A human-readable reason for the choice. */
  readonly why: string;
}

/** Chooses the destination for a user. Returns null if no destination passes `isSuitable`. */
export function chooseDestination(
  directory: ServiceDirectory,
  user: QueryingUser,
  isSuitable: (destination: Destination) => boolean = () => true,
): ChosenDestination | null {
  const network = networkOf(user.address) ?? user.address;
  const destinations = reachableDestinations(
    directory.destinations.filter(isSuitable),
    user.address,
  );
  const published = reachableDestinations(
    (directory.published ?? []).filter(isSuitable),
    user.address,
  );
  const canReach = ({ address }: Destination) =>
    isPrivateAddress(user.address) || !isPrivateAddress(address);
  if (!destinations.some(canReach) && (published.some(canReach) || destinations.length === 0))
    return nearestPublished(published, user);
  return (
    movedTo(directory, destinations, network) ??
    fastest(directory, destinations, network) ??
    nearest(destinations, user, network) ??
    any(destinations, user, network)
  );
}

/**
 * Selects the destinations that the user can probably reach. Private addresses are useless from the
 * Internet, so they are only returned if there is no public one, in case the user is on the same
 * network behind NAT.
 */
function reachableDestinations(
  destinations: readonly Destination[],
  user: string,
): readonly Destination[] {
  if (isPrivateAddress(user)) return destinations;
  const publicOnes = destinations.filter(({ address }) => !isPrivateAddress(address));
  return publicOnes.length > 0 ? publicOnes : destinations;
}

/**
 * Chooses the published port nearest to the user. Ties go to the first, which among one
 * orchestrator's replicas is the one known to be working.
 */
function nearestPublished(
  published: readonly Destination[],
  user: QueryingUser,
): ChosenDestination | null {
  const destination = minBy(published, ({ position }) =>
    user.position && position ? distanceKm(user.position, position) : Number.MAX_VALUE,
  );
  return (
    destination && {
      destination,
      why: 'published port: the user cannot reach any instance directly',
    }
  );
}

function movedTo(
  { moves, destinations: all }: ServiceDirectory,
  destinations: readonly Destination[],
  network: string,
): ChosenDestination | null {
  const move = moves.find((one) => one.network === network);
  const destination = move && all[move.destination];
  return destination && destinations.includes(destination)
    ? { destination, why: 'users of this network were moved' }
    : null;
}

function fastest(
  { measured, destinations: all }: ServiceDirectory,
  destinations: readonly Destination[],
  network: string,
): ChosenDestination | null {
  let found: ChosenDestination | null = null;
  let leastMs = Number.POSITIVE_INFINITY;
  for (const { latencyMs, destination: at, network: from } of measured) {
    const destination = all[at];
    if (
      from !== network ||
      latencyMs >= leastMs ||
      !destination ||
      !destinations.includes(destination)
    )
      continue;
    leastMs = latencyMs;
    found = { destination, why: `fastest, ${Math.round(latencyMs)} ms` };
  }
  return found;
}

function nearest(
  destinations: readonly Destination[],
  { position }: QueryingUser,
  network: string,
): ChosenDestination | null {
  if (position === null) return null;
  let found: Destination[] = [];
  let leastKm = Number.POSITIVE_INFINITY;
  for (const destination of destinations) {
    const km = destination.position
      ? distanceKm(position, destination.position)
      : Number.POSITIVE_INFINITY;
    if (km < leastKm) {
      leastKm = km;
      found = [destination];
    } else if (km === leastKm && destination.position) found.push(destination);
  }
  const destination = sameForNetwork(found, network);
  return destination && { destination, why: `nearest, ${Math.round(leastKm)} km` };
}

function any(
  destinations: readonly Destination[],
  { position }: QueryingUser,
  network: string,
): ChosenDestination | null {
  const destination = sameForNetwork(destinations, network);
  const missing = position === null ? 'this user' : 'the instances';
  return destination && { destination, why: `any, the position of ${missing} is not known` };
}

/**
 * Picks a stable destination for a network by rendezvous hashing (Thaler and Ravishankar, 1998), so
 * that when an instance ends, only its own users are reassigned.
 */
function sameForNetwork(destinations: readonly Destination[], network: string): Destination | null {
  let found: Destination | null = null;
  let highest = -1;
  for (const destination of destinations) {
    const hash = textHash([network, ' ', destination.instance]);
    if (hash <= highest) continue;
    highest = hash;
    found = destination;
  }
  return found;
}
