import { limits } from '../base/limits/limits.ts';
import type { ResourceVector, Summary, SummaryGroup } from '../model/messages/summary.ts';
import { DETECTED_KINDS } from '../model/spec/devices.ts';
import { withDevices } from './vectors.ts';

/**
 * Drops the device kinds beyond `limits.summaryDeviceKinds` from a child's summary. The schema
 * limits only each vector, and the time of a merge grows with the square of all kinds.
 */
export function limitDeviceKinds(summary: Summary): Summary {
  const kinds = new Set([...DETECTED_KINDS, ...Object.keys(summary.total.devices ?? {})]);
  let isTrimmed = false;
  const trim = (vector: ResourceVector): ResourceVector => {
    if (!vector.devices) return vector;
    const { devices, ...amounts } = vector;
    for (const kind in devices) if (kinds.size < limits.summaryDeviceKinds) kinds.add(kind);
    const kept = Object.entries(devices).filter(([kind]) => kinds.has(kind));
    isTrimmed ||= kept.length < Object.keys(devices).length;
    return withDevices(amounts, kept.length > 0 ? Object.fromEntries(kept) : undefined);
  };
  const trimFree = <T extends { free: ResourceVector }>(one: T): T => ({
    ...one,
    free: trim(one.free),
  });
  const trimGroup = (group: SummaryGroup): SummaryGroup => ({
    ...group,
    largest: trim(group.largest),
    points: group.points.map(trimFree),
    ...(group.reclaimable && { reclaimable: group.reclaimable.map(trimFree) }),
  });
  const { groups, unavailable } = summary;
  const trimmed = {
    ...summary,
    groups: groups.map(trimGroup),
    ...(unavailable && {
      unavailable: { ...unavailable, groups: unavailable.groups.map(trimGroup) },
    }),
  };
  return isTrimmed ? trimmed : summary;
}
