/** The addresses of a container, as its engine reports them. */
import type { ContainerClient } from '../../ports/network-rules.ts';
import { isHere } from '../shared/containers/listening-ports.ts';
import type { InspectedContainer } from './engine/engine-schemas.ts';

/**
 * Returns the container's address, gateway and local pid. Null if it has no address, for example
 * after it has exited.
 */
export function clientOf(container: InspectedContainer | null): ContainerClient | null {
  const own = mainNetworkOf(container);
  if (!container || !own?.IPAddress) return null;
  const { Pid: pid } = container.State;
  return {
    address: own.IPAddress,
    gateway: own.Gateway || undefined,
    pid: isHere({ containerId: container.Id, pid }) ? pid : undefined,
  };
}

/** Prefers a network with a gateway, because ports are not published through an internal one. */
export function mainNetworkOf(container: InspectedContainer | null) {
  const networks = Object.values(container?.NetworkSettings?.Networks ?? {});
  return networks.find(({ Gateway }) => Gateway !== '') ?? networks[0];
}
