/** The host access that a task requests (ADR 0018). */

import { type HostAccess, hostAccessOf, NODE_ACTION } from '../../../core/access/host-access.ts';
import { labelsRequiredBy } from '../../../core/model/selector.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { TaskWork } from './task-messages.ts';

export function hostAccessOfTask({ program, rules }: TaskWork): HostAccess[] {
  return [...hostAccessOf(program), ...(rules.parallel === 'per-node' ? [NODE_ACTION] : [])];
}

/** The task in the form of a service, for the requirements of its namespace (ADR 0018). */
export function specOfTask({ program, rules }: TaskWork): ServiceSpec {
  const labels = labelsRequiredBy(rules.select ?? '');
  return { ...program, placement: { ...program.placement, labels } };
}
