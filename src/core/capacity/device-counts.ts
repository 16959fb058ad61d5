/**
 * Arithmetic with the device counts of resource vectors. Kinds are sorted alphabetically, zeros are
 * omitted, and empty counts are `undefined`, so equal counts have the same JSON.
 */
import { limits } from '../base/limits/limits.ts';
import { DETECTED_KINDS, type DeviceCounts } from '../model/spec/devices.ts';

type Counts = DeviceCounts | undefined;

/** Applies `operation` to the two counts of each kind. */
export function combineCounts(
  a: Counts,
  b: Counts,
  operation: (a: number, b: number) => number,
): Counts {
  let combined: Record<string, number> | undefined;
  for (const kind of Object.keys({ ...a, ...b }).sort()) {
    const count = operation(a?.[kind] ?? 0, b?.[kind] ?? 0);
    if (count <= 0) continue;
    combined ??= {};
    combined[kind] = count;
  }
  return combined;
}

export function countDevices(devices: readonly { readonly kind: string }[]): Counts {
  const counts: Record<string, number> = {};
  for (const { kind } of devices) counts[kind] = (counts[kind] ?? 0) + 1;
  return combineCounts(counts, undefined, Math.max);
}

/** Returns the first device kind of which more are needed than are free. */
export function findScarceKind(need: Counts, free: Counts): string | undefined {
  for (const kind in need) if ((need[kind] ?? 0) > (free?.[kind] ?? 0)) return kind;
  return undefined;
}

/**
 * Returns, for each device kind in `need`, the needed count as a fraction of the count in `all`.
 */
export function sharesOf(need: DeviceCounts, all: Counts): number[] {
  return Object.entries(need).map(([kind, count]) => count / (all?.[kind] ?? 0));
}

/**
 * Caps the number of device kinds and each count, so that summed counts stay valid in a summary.
 * Automatically detected kinds are always kept, so a child that invents kinds cannot push out the
 * cameras of other children.
 */
export function limitCounts(counts: Counts, most: number): Counts {
  if (counts === undefined) return undefined;
  const kinds = new Set([
    ...DETECTED_KINDS.filter((kind) => kind in counts),
    ...Object.keys(counts),
  ]);
  const kept = [...kinds].slice(0, limits.deviceKinds).map((kind) => [kind, most]);
  return combineCounts(counts, Object.fromEntries(kept), Math.min);
}
