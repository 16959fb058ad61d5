/** Lets the runtimes of a node's services and of its tasks use the same networks. */
import type { NetworkProvider } from './network-provider.ts';
import { OciNetworks, type OciNetworksInit } from './oci-networks.ts';

/** Keeps task ids distinct from instance ids. */
const TASK_PREFIX = 'task@';

const opened = new Map<string, { networks: OciNetworks; users: Set<NetworkProvider> }>();

export function openNetworks(
  components: ConstructorParameters<typeof OciNetworks>[0],
  init: OciNetworksInit,
  isForTasks: boolean,
): NetworkProvider {
  const { networks, users } = opened.get(init.node) ?? {
    networks: new OciNetworks(components, init),
    users: new Set<NetworkProvider>(),
  };
  const prefix = isForTasks ? TASK_PREFIX : '';
  const isOwn = (id: string) => id.startsWith(TASK_PREFIX) === isForTasks;
  const provider: NetworkProvider = {
    restore: (ids) =>
      networks.restore(
        ids.map((id) => prefix + id),
        isOwn,
      ),
    stage: (request) => networks.stage(request),
    attach: (request, hostname) => {
      const assignment = { ...request.assignment, id: prefix + request.assignment.id };
      return networks.attach({ ...request, assignment }, hostname);
    },
    detach: (id) => networks.detach(prefix + id),
    removeFiles: (id) => networks.removeFiles(prefix + id),
    listOrphans: () =>
      networks
        .listOrphans()
        .filter(isOwn)
        .map((id) => id.slice(prefix.length)),
    hostAddress: () => networks.hostAddress(),
    networkClient: (id) => networks.networkClient(prefix + id),
    close: async () => {
      if (!users.delete(provider) || users.size > 0) return;
      opened.delete(init.node);
      await networks.close();
    },
  };
  opened.set(init.node, { networks, users: users.add(provider) });
  return provider;
}
