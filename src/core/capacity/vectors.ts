/**
 * Arithmetic with resource vectors: thousandths of a core, bytes of memory, bytes of disk, and
 * devices. Most vectors have no devices, and must not be slowed down by them.
 */

import type { ResourceVector } from '../model/messages/summary.ts';
import type { DeviceCounts } from '../model/spec/devices.ts';
import { DEFAULT_MEMORY_BYTES, type ServiceSpec } from '../model/spec/service.ts';
import { combineCounts, findScarceKind, sharesOf } from './device-counts.ts';

export const ZERO: ResourceVector = { cpuMilli: 0, memoryBytes: 0, diskBytes: 0 };

/** The resources that one instance reserves. Rounded up, so that a node is never overbooked. */
export function requirementOf(spec: Pick<ServiceSpec, 'resources'>): ResourceVector {
  const { cpu, memory = DEFAULT_MEMORY_BYTES, disk, devices } = spec.resources;
  // Subtract an epsilon before rounding up, because floating-point error makes 0.07 * 1000 equal
  // 70.00000000000001.
  const need = {
    cpuMilli: Math.max(0, Math.ceil(cpu * 1000 - 1e-6)),
    memoryBytes: Math.ceil(memory),
    diskBytes: Math.ceil(disk),
  };
  return devices ? withDevices(need, combineCounts(devices, undefined, Math.max)) : need;
}

/** What one instance counts against a quota: the larger of its reservation and its limit. */
export function chargeOf({ resources }: Pick<ServiceSpec, 'resources'>): ResourceVector {
  const { cpu, disk, limits, memory = DEFAULT_MEMORY_BYTES } = resources;
  const most = {
    cpu: Math.max(cpu, limits?.cpu ?? 0),
    memory: Math.max(memory, limits?.memory ?? 0),
    disk,
  };
  return requirementOf({ resources: most });
}

/** A copy of the vector with its devices replaced. */
export function withDevices(
  { cpuMilli, memoryBytes, diskBytes }: ResourceVector,
  devices: DeviceCounts | undefined,
): ResourceVector {
  return devices
    ? { cpuMilli, memoryBytes, diskBytes, devices }
    : { cpuMilli, memoryBytes, diskBytes };
}

export function add(a: ResourceVector, b: ResourceVector): ResourceVector {
  const sum = {
    cpuMilli: a.cpuMilli + b.cpuMilli,
    memoryBytes: a.memoryBytes + b.memoryBytes,
    diskBytes: a.diskBytes + b.diskBytes,
  };
  if (!a.devices && !b.devices) return sum;
  return withDevices(
    sum,
    combineCounts(a.devices, b.devices, (x, y) => x + y),
  );
}

/** `a - b`, but at least zero for each resource. */
export function subtract(a: ResourceVector, b: ResourceVector): ResourceVector {
  const left = {
    cpuMilli: Math.max(0, a.cpuMilli - b.cpuMilli),
    memoryBytes: Math.max(0, a.memoryBytes - b.memoryBytes),
    diskBytes: Math.max(0, a.diskBytes - b.diskBytes),
  };
  if (!a.devices) return left;
  if (!b.devices) return withDevices(left, a.devices);
  return withDevices(
    left,
    combineCounts(a.devices, b.devices, (x, y) => x - y),
  );
}

/** The larger amount of each resource. */
export function largestOf(a: ResourceVector, b: ResourceVector): ResourceVector {
  const largest = {
    cpuMilli: Math.max(a.cpuMilli, b.cpuMilli),
    memoryBytes: Math.max(a.memoryBytes, b.memoryBytes),
    diskBytes: Math.max(a.diskBytes, b.diskBytes),
  };
  if (!a.devices && !b.devices) return largest;
  return withDevices(largest, combineCounts(a.devices, b.devices, Math.max));
}

/** The smaller amount of each resource. */
export function smallestOf(a: ResourceVector, b: ResourceVector): ResourceVector {
  return subtract(a, subtract(a, b));
}

/** Whether `need` fits into `free`. */
export function fits(need: ResourceVector, free: ResourceVector): boolean {
  return (
    need.cpuMilli <= free.cpuMilli &&
    need.memoryBytes <= free.memoryBytes &&
    need.diskBytes <= free.diskBytes &&
    (!need.devices || findScarceKind(need.devices, free.devices) === undefined)
  );
}

/**
 * The share of `all` that `need` takes, for the scarcest resource. Above 1, `need` does not fit.
 */
export function loadOf(need: ResourceVector, all: ResourceVector): number {
  const ratio = (part: number, whole: number): number => (part === 0 ? 0 : part / whole);
  return Math.max(
    ratio(need.cpuMilli, all.cpuMilli),
    ratio(need.memoryBytes, all.memoryBytes),
    ratio(need.diskBytes, all.diskBytes),
    need.devices ? Math.max(...sharesOf(need.devices, all.devices)) : 0,
  );
}

/** Whether `a` has at least as much of every resource as `b`. */
export function dominates(a: ResourceVector, b: ResourceVector): boolean {
  return fits(b, a);
}

/**
 * The fraction of `free` that `need` uses, as the mean over the needed resources: 1 is an exact
 * fit. `need` must fit into `free`.
 */
export function tightness(need: ResourceVector, free: ResourceVector): number {
  let sum = 0;
  let needed = 0;
  if (need.cpuMilli > 0) {
    sum += need.cpuMilli / free.cpuMilli;
    needed += 1;
  }
  if (need.memoryBytes > 0) {
    sum += need.memoryBytes / free.memoryBytes;
    needed += 1;
  }
  if (need.diskBytes > 0) {
    sum += need.diskBytes / free.diskBytes;
    needed += 1;
  }
  return needed === 0 ? 0 : sum / needed;
}
