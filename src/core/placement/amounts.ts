/** Amounts of resources and distances, as users read them in the reason for a refusal. */
import type { ResourceVector } from '../model/messages/summary.ts';

type ResourceName = Exclude<keyof ResourceVector, 'devices'>;
const RESOURCES: readonly ResourceName[] = ['cpuMilli', 'memoryBytes', 'diskBytes'];

/**
 * Describes which resources are short: `needs 2 cores, at most 1.5 free on any node`. `room` holds
 * the free resources of at least one node, and `need` fits into none of them. With `ever`, `room`
 * holds the resources that the nodes have when idle.
 */
export function lacking(
  need: ResourceVector,
  room: readonly ResourceVector[],
  when: 'free' | 'ever',
  where: 'here' | 'any node' | 'any matching node',
): string {
  const short: string[] = [];
  for (const resource of RESOURCES) {
    const most = Math.max(0, ...room.map((free) => free[resource]));
    if (need[resource] > most) short.push(shortOf(resource, need[resource], most, when, where));
  }
  if (short.length > 0) return short.join('; ');
  const all = RESOURCES.filter((resource) => need[resource] > 0).map((resource) =>
    amount(resource, need[resource]),
  );
  for (const [kind, count] of Object.entries(need.devices ?? {})) all.push(`${count} ${kind}`);
  return `no single ${where === 'any matching node' ? 'matching ' : ''}node has ${all.join(' and ')} ${when === 'free' ? 'free' : 'at all'}`;
}

/**
 * Describes which device is short, such as `has no free device camera`, or returns null if no
 * single kind is. `room` is as in `lacking`, and `all` holds the resources of the same nodes when
 * they are idle.
 */
export function lackingDevice(
  need: ResourceVector,
  room: readonly ResourceVector[],
  all: readonly ResourceVector[],
  where: 'here' | 'any node' | 'any matching node',
): string | null {
  const place = where === 'here' ? '' : ` on ${where}`;
  for (const [kind, count] of Object.entries(need.devices ?? {})) {
    const mostIn = (nodes: readonly ResourceVector[]) =>
      Math.max(0, ...nodes.map(({ devices }) => devices?.[kind] ?? 0));
    const most = mostIn(room);
    if (most >= count) continue;
    const device = `${mostIn(all) > most ? 'free ' : ''}device ${kind}`;
    return most === 0
      ? `has no ${device}${place}`
      : `has only ${most} ${device}${place}, not ${count}`;
  }
  return null;
}

function shortOf(
  resource: ResourceName,
  need: number,
  most: number,
  when: 'free' | 'ever',
  where: string,
): string {
  const wanted = amount(resource, need);
  let has = bare(resource, most);
  // If both amounts look equal after rounding, the exact number of bytes is shown.
  if (has === bare(resource, need)) has = `${most} bytes`;
  if (where === 'here')
    return when === 'free' ? `needs ${wanted}, ${has} free` : `needs ${wanted}, has ${has}`;
  return `needs ${wanted}, at most ${has} ${when === 'free' ? 'free ' : ''}on ${where}`;
}

function amount(resource: ResourceName, value: number): string {
  if (resource === 'cpuMilli')
    return `${bare(resource, value)} ${value === 1000 ? 'core' : 'cores'}`;
  return `${bare(resource, value)} of ${resource === 'memoryBytes' ? 'memory' : 'disk'}`;
}

function bare(resource: ResourceName, value: number): string {
  return resource === 'cpuMilli' ? String(value / 1000) : bytesText(value);
}

/** Formats bytes with three significant digits, in a suitable unit. */
function bytesText(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < 5) {
    value /= 1024;
    unit += 1;
  }
  return `${value >= 100 ? Math.round(value) : Number(value.toPrecision(3))}${['B', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi'][unit]}`;
}

export function distanceText(km: number): string {
  if (km < 1) return `${Math.round(km * 1000)} m`;
  return `${km < 10 ? Math.round(km * 10) / 10 : Math.round(km)} km`;
}
