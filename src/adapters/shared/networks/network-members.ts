/** Who shares a container's networks, and under which names and addresses it is reached. */

import { levelOf } from '../../../core/base/ids.ts';
import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import type { NetworkSpec } from '../../../core/model/spec/container-networks.ts';
import { isRestricted } from '../../../core/model/spec/fields.ts';
import type { PortSpec } from '../../../core/model/spec/service.ts';
import type { StartRequest } from '../../../ports/runtime.ts';

/** An instance, or a task if it has a `note`. */
export type NetworkMember = Pick<StartRequest, 'assignment' | 'note'>;

/** How many levels above the node's orchestrator the service or the task was declared. */
export function levelOfUser({ assignment: { id }, note }: NetworkMember): number {
  // Each orchestrator adds two numbers to the id of a task, including the one that declared it.
  return note === undefined ? levelOf(id) : levelOf(id) / 2 - 1;
}

/** Returns the namespace and the level, such as `shop.1`. */
export function scopeOf(user: NetworkMember): string {
  return `${namespaceOf(user.assignment.service)}.${levelOfUser(user)}`;
}

export function aliasesOf(
  { assignment, note }: NetworkMember,
  { aliases = [] }: NetworkSpec,
): string[] {
  // A task may have the same name as a service, and must not receive that service's connections.
  const own = note === undefined ? [shortName(assignment.service)] : [];
  return [...new Set([...own, ...aliases])];
}

/** The addresses of this machine on which a port is published. */
export function hostAddressesOf(
  { hostAddress, reach }: Pick<PortSpec, 'hostAddress' | 'reach'>,
  anyAddress: string,
): string[] {
  // Health checks, `port-forward` and connections from other services all arrive on loopback.
  const restricted = new Set([hostAddress ?? '127.0.0.1', '127.0.0.1']);
  return isRestricted({ reach }) || hostAddress ? [...restricted] : [anyAddress];
}
