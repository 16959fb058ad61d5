/**
 * Names the engine's networks, and builds the requests that create and join them.
 *
 *  - docker/separate-networks: Two containers share a managed network only if they have the same
 *    node, level and namespace, and define the network in the same way. No spec can name a managed
 *    network as an external one.
 */
import { createHash } from 'node:crypto';
import { definitionOf, type NetworkSpec } from '../../../core/model/spec/container-networks.ts';
import { containerName } from '../../shared/containers/container-settings.ts';
import { aliasesOf, type NetworkMember } from '../../shared/networks/network-members.ts';
import { NODE_LABEL } from '../container-config.ts';

/** On a network: its name in the spec. */
export const NETWORK_NAME_LABEL = 'tendril.network';
/** On a network: the result of `scopeOf`. */
export const SCOPE_LABEL = 'tendril.scope';
/** On a container: the engine's names of its networks, separated by commas. */
export const NETWORKS_LABEL = 'tendril.networks';

/**
 * Returns the network's name in the engine. A changed definition gives a new name, so the new
 * network can be created while containers of the previous version still use the old one.
 */
export function engineNameOf(node: string, scope: string, network: NetworkSpec): string {
  if (network.external) return network.name;
  const hash = createHash('sha256').update(`${scope} ${definitionOf(network)}`);
  return containerName(node, `${network.name.slice(0, 32)}-${hash.digest('hex').slice(0, 24)}`);
}

/** The body of POST /networks/create, to which `EngineNetworks` adds the subnets. */
export function networkConfig(node: string, scope: string, network: NetworkSpec): object {
  return {
    Name: engineNameOf(node, scope, network),
    CheckDuplicate: true,
    Driver: network.driver ?? 'bridge',
    Options: network.driverOptions ?? {},
    Internal: network.internal === true,
    EnableIPv6: network.enableIpv6 === true,
    Labels: { [NODE_LABEL]: node, [SCOPE_LABEL]: scope, [NETWORK_NAME_LABEL]: network.name },
  };
}

/** The container's names and addresses in one network. */
export function endpointConfig(user: NetworkMember, network: NetworkSpec): object {
  const { ipv4Address: IPv4Address, ipv6Address: IPv6Address } = network;
  return {
    Aliases: aliasesOf(user, network),
    IPAMConfig: IPv4Address || IPv6Address ? { IPv4Address, IPv6Address } : undefined,
  };
}
