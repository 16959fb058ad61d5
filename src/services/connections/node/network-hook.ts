/** Gives an instance access to the services that it uses, and closes its private ports. */
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import type { Retries } from '../../../drivers/retries.ts';
import type { InstanceNetworks } from './instance-networks.ts';

/**
 * Creates the network hook. It needs no `restore`, because the firewall rules are restored before
 * the runtimes open.
 */
export function createNetworkHook(networks: InstanceNetworks, retries: Retries): InstanceHook {
  return {
    prepare: async (request) => {
      const { network } = await networks.open(request.assignment, request.hostPorts);
      return {
        ...request,
        network,
        filterSources: (filter) => networks.filterSources(request.assignment.id, filter),
      };
    },
    release: (id) => retries.untilDone(`forgetting ${id}`, () => networks.remove(id)),
  };
}
