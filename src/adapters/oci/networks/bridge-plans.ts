/**
 * Chooses the names, subnets and addresses of bridges.
 *
 *  - oci/no-shadowed-routes: A new network never gets a subnet that overlaps a route of the
 *    machine, and no bridge takes over the address of the node's orchestrator or proxy.
 */
import { subnetContains, subnetsOverlap } from '../../../core/base/subnets.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { definitionOf, type NetworkSpec } from '../../../core/model/spec/container-networks.ts';
import {
  chooseMissingSubnets,
  type SubnetSpec,
  spanOf,
  textOf,
  withGateway,
} from '../../shared/networks/address-plans.ts';
import { type BridgeRecord, hashOf } from './network-records.ts';
import { BRIDGE_PREFIX } from './network-ruleset.ts';

export const DEFAULT_NETWORK: NetworkSpec = { name: '' };
/** Docker reaches the first of these late, and few Compose files choose it. */
const POOLS = ['172.27.0.0/16', '10.213.0.0/16', '192.168.128.0/17', '172.16.0.0/12'];
/** A Linux bridge has at most 1,023 ports. */
const PREFIX_LENGTH = 22;

/** As with an engine, a changed definition is another network (docker/separate-networks). */
export function bridgeNameOf(node: string, scope: string, network: NetworkSpec): string {
  const hash = network.name ? hashOf(node, scope, definitionOf(network)) : hashOf(node);
  return BRIDGE_PREFIX + hash.toString('hex', 0, 6);
}

/** `taken` lists subnets and addresses. */
export function planBridge(
  { device, scope }: Pick<BridgeRecord, 'device' | 'scope'>,
  network: NetworkSpec,
  taken: readonly string[],
): BridgeRecord {
  const { internal: isInternal = false, name } = network;
  // The first choice follows from the name, so that a network keeps its subnet over a reboot.
  const preferred = `172.27.${hashOf(device).readUInt8() & 0xfc}.0/${PREFIX_LENGTH}`;
  const pools = [preferred, ...POOLS].map((Base) => ({ Base, Size: PREFIX_LENGTH }));
  const chosen = network.subnets?.[0] ?? chooseMissingSubnets({ name }, pools, taken)?.[0];
  if (!chosen) throw new CodedError('node_unsuitable', 'it has no free subnet for a network');
  const other = taken.find((one) => subnetsOverlap(one, chosen.subnet));
  if (other !== undefined)
    throw new CodedError(
      'node_unsuitable',
      `the subnet ${chosen.subnet} of network ${name} overlaps ${other}, which the node needs to reach; choose another subnet`,
    );
  const { gateway = '', subnet } = withGateway(chosen);
  return { device, scope: name && scope, name, subnet, gateway, isInternal };
}

/**
 * What stands in the way of a fixed subnet that the node has used before. A mobile link gets other
 * routes at each boot. The longest prefix wins, so a narrower route keeps working, and a wider one
 * only loses the subnet, which matters if one of the `needed` addresses is in it.
 */
export function listObstacles(
  chosen: SubnetSpec,
  routes: readonly string[],
  needed: readonly string[],
): string[] {
  const { gateway = '', subnet } = withGateway(chosen);
  const inner = routes.filter((route) => subnetContains(subnet, route));
  return [
    ...inner.filter((route) => subnetContains(route, gateway)),
    ...needed.filter((address) => !inner.some((route) => subnetContains(route, address))),
  ];
}

/** `lastUsers` has the service that has last had each address, which gets the same one again. */
export function chooseAddress(
  { gateway, subnet }: BridgeRecord,
  { ipv4Address, subnets }: NetworkSpec,
  use: { service: string; taken: ReadonlySet<string>; lastUsers: ReadonlyMap<string, string> },
): string {
  const isFree = (address: string) => address !== gateway && !use.taken.has(address);
  if (ipv4Address !== undefined) {
    if (isFree(ipv4Address)) return ipv4Address;
    throw new CodedError(
      'runtime_failed',
      'another container has its fixed address; choose an address outside the range of the subnet, and run one replica on each node',
    );
  }
  const [whole, range] = [spanOf(subnet), spanOf(subnets?.[0]?.range ?? subnet)];
  let ofOther: string | undefined;
  for (let step = 0n; step < range.end - range.start; step++) {
    // Fixed addresses are usually low, and their containers may start later than this one.
    const at = subnets?.length ? range.end - 1n - step : range.start + step;
    const address = textOf(at, 32);
    if (at === whole.start || at === whole.end - 1n || !isFree(address)) continue;
    if ((use.lastUsers.get(address) ?? use.service) === use.service) return address;
    ofOther ??= address;
  }
  if (ofOther !== undefined) return ofOther;
  throw new CodedError('node_unsuitable', `the subnet ${subnet} has no free address`);
}
