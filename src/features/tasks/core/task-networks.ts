/**
 * A task reaches a service without ports as the service's neighbours do: through its container
 * networks.
 *
 *  - tasks/own-scope-networks: A task joins only the networks of services of its namespace and
 *    level, and none that leads to the node's own devices or to containers that Tendril does not
 *    manage.
 */
import { hostAccessOfNetwork } from '../../../core/access/host-access.ts';
import type { Scope } from '../../../core/access/principal.ts';
import { scopeOfAttempt } from '../../../core/access/scopes.ts';
import { levelOf } from '../../../core/base/ids.ts';
import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { hasOwnNetwork } from '../../../core/model/spec/container.ts';
import {
  definitionOf,
  joinedNetworksOf,
  type NetworkSpec,
} from '../../../core/model/spec/container-networks.ts';
import type { PlainSpec } from '../../../core/model/spec/service.ts';

export interface TaskUses {
  readonly scope: Scope;
  readonly services: PlainSpec['uses'];
  /** Whether the task has a network of its own, and so can join others. */
  readonly canJoin: boolean;
}

/** Replaces the default bridge's route out, for a task that joins only internal networks. */
const OUTBOUND: NetworkSpec = { name: 'tendril-tasks' };

/** Chosen subnets need no permission here, because the service has already brought them. */
export function isJoinable(network: NetworkSpec): boolean {
  return hostAccessOfNetwork(network).every(({ kind }) => kind === 'subnets');
}

/**
 * Replaces the task's uses of services without ports by the networks of their instances. The first
 * of a service's `instances` counts.
 */
export function joinUsedNetworks(task: Assignment, instances: readonly Assignment[]): Assignment {
  const { id, spec } = task;
  if (spec.runtime !== 'container' || !hasOwnNetwork(spec)) return task;
  const { level, namespace } = scopeOfAttempt(id);
  const joined = spec.uses.flatMap(({ service }) => {
    const used = instances.find((one) => one.service === service && levelOf(one.id) === level);
    if (!used || used.spec.ports.length > 0 || namespaceOf(service) !== namespace) return [];
    const networks = joinedNetworksOf(used.spec).filter(isJoinable);
    return networks.length > 0 ? { service, networks } : [];
  });
  if (joined.length === 0) return task;
  const own = spec.networks ?? [];
  const networks = new Map(own.map((network) => [definitionOf(network), network]));
  for (const network of joined.flatMap((one) => one.networks)) {
    // The names and addresses in the entry belong to the service.
    const { aliases, ipv4Address, ipv6Address, priority, ...definition } = network;
    if (!networks.has(definitionOf(network))) networks.set(definitionOf(network), definition);
  }
  const isCutOff = own.length === 0 && [...networks.values()].every(({ internal }) => internal);
  const hosts = joined.map(({ service }) => shortName(service));
  const variables = hosts.map((host) => [`${host.toUpperCase().replaceAll('-', '_')}_HOST`, host]);
  return {
    ...task,
    spec: {
      ...spec,
      env: { ...Object.fromEntries(variables), ...spec.env },
      networks: [...(isCutOff ? [OUTBOUND] : []), ...networks.values()],
      uses: spec.uses.filter((use) => !joined.some(({ service }) => service === use.service)),
    },
  };
}
