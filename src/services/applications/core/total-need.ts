/** What the members of an application need together on the node that they share. */

import { add, requirementOf, ZERO } from '../../../core/capacity/vectors.ts';
import type { ApplyApplication } from '../../../core/model/application-requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { isSamePlace } from '../../../core/model/spec/spec-change.ts';
import { isServiceMember } from './member-requests.ts';
import { isColocated } from './members.ts';

/**
 * Returns a spec that reserves as much as one instance of each member, or null if they need not
 * share a node. Members with a placement of their own are left out.
 */
export function totalNeedOf({ members }: ApplyApplication): ServiceSpec | null {
  const all = members.filter(isServiceMember).map(({ spec }) => spec);
  const [first, ...others] = all.filter((spec) => isColocated(spec) && spec.replicas !== 0);
  if (!first) return null;
  const together = others.filter((spec) => isSamePlace(spec, first));
  const total = [first, ...together].map(requirementOf).reduce(add, ZERO);
  const { cpuMilli, devices, diskBytes: disk, memoryBytes: memory } = total;
  return { ...first, resources: { cpu: cpuMilli / 1000, memory, disk, devices } };
}
