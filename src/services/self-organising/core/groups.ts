/**
 * Groups of users of one instance that are near each other and need a better instance (VineIO,
 * section 3.1.2).
 */
import { distanceKm } from '../../../core/capacity/geo.ts';
import type { UsersOfNetwork } from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';

/** Users within this distance of a group's mean position belong to the group. */
export const GROUP_RADIUS_KM = 5;

export interface UserGroup {
  readonly networks: readonly string[];
  readonly users: number;
  /** The mean position of the users. */
  readonly position: Position;
  /** The users' mean round trip. */
  readonly latencyMs: number;
}

interface GrowingGroup {
  readonly networks: string[];
  users: number;
  position: Position;
  latencyMs: number;
}

/**
 * Groups users by position, using `positionOf` to locate each network. Users without a known
 * position are assumed to be at `instanceAt`, next to their instance.
 */
export function groupUsers(
  users: readonly UsersOfNetwork[],
  positionOf: (network: string) => Position | null,
  instanceAt: Position,
): UserGroup[] {
  const groups: GrowingGroup[] = [];
  for (const one of users) {
    const position = positionOf(one.network) ?? instanceAt;
    const group = groups.find((other) => distanceKm(other.position, position) <= GROUP_RADIUS_KM);
    if (group) join(group, one, position);
    else {
      const { latencyMs, network, users: count } = one;
      groups.push({ networks: [network], users: count, position, latencyMs });
    }
  }
  return groups.sort((a, b) => score(b) - score(a));
}

function join(group: GrowingGroup, one: UsersOfNetwork, position: Position): void {
  const users = group.users + one.users;
  const mean = (before: number, now: number) => (before * group.users + now * one.users) / users;
  group.networks.push(one.network);
  group.latencyMs = mean(group.latencyMs, one.latencyMs);
  // Handle wrap-around, because the two longitudes may be on opposite sides of the 180th meridian.
  const turns = Math.round((group.position.longitude - position.longitude) / 360);
  const longitude = mean(group.position.longitude, position.longitude + 360 * turns);
  group.position = {
    latitude: mean(group.position.latitude, position.latitude),
    longitude: longitude - 360 * Math.round(longitude / 360),
  };
  group.users = users;
}

/**
 * Scores a group by its users' total latency, so that the worst-affected group is handled first.
 */
function score({ latencyMs, users }: UserGroup): number {
  return latencyMs * users;
}
