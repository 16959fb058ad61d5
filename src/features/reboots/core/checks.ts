/**
 * What an orchestrator checks before one of its nodes reboots.
 *
 *  - reboot/one-node-at-once: A node is not told to reboot while another announces a reboot or,
 *    unless the user insists, is offline.
 */
import { isRebooting } from '../../../core/model/conditions.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';

export function findRebootObstacle(
  { observations, state }: ViewContext,
  node: string,
  isForced = false,
): string | null {
  for (const {
    record: { kind, name },
  } of state.children.values()) {
    if (kind !== 'node' || name === node) continue;
    const isOnline = observations.hasSession(name);
    if (!isOnline && !isForced) return `${name} is offline; add --force to reboot ${node} anyway`;
    if (isOnline && isRebooting(observations.children.get(name)?.summary))
      return `${name} is about to reboot`;
  }
  return null;
}

/** Whether an instance of the node is waiting for its successor on another child. */
export function hasMovingInstances({ state }: ViewContext, node: string): boolean {
  return [...state.instancesOn(node)].some(
    ({ id, leaving, service }) =>
      leaving === null &&
      state
        .instancesOf(service)
        .some((one) => one.replaces === id && one.leaving === null && (one.child ?? node) !== node),
  );
}
