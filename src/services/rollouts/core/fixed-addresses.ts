/** Fixed container addresses, which the old and the new instance cannot have at the same time. */

import {
  choosesAddresses,
  competesForAddresses,
} from '../../../core/model/spec/container-networks.ts';
import { plainSpecsOf } from '../../../core/model/spec/variants.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';

/** Whether an old instance holds a fixed address or a subnet that its successor needs. */
export function needsOldAddresses({ context, group, spec }: ServicePlan): boolean {
  const wanted = plainSpecsOf(spec).filter(choosesAddresses);
  if (wanted.length === 0) return false;
  const specs = new Set(group.instances.map((one) => context.state.specOf(one)));
  const held = [...specs].flatMap(plainSpecsOf);
  return held.some((old) => wanted.some((one) => competesForAddresses(one, old)));
}
