/** Bridges, veth pairs, addresses and routes (rtnetlink(7)), set up without spawning a program. */
import { addressBytes } from '../../../core/base/networks.ts';
import { inNamespace, setParameter } from './namespaces.ts';
import { askKernel, attribute, nested, words } from './netlink.ts';
import type { BridgeRecord, MemberLink } from './network-records.ts';
import { EMBEDDED_RESOLVER, ROUTED_RESOLVER } from './network-ruleset.ts';
import { guardBridge, guardLoopback } from './traffic-filters.ts';

const RTM = { newLink: 16, deleteLink: 17, getLink: 18, newAddress: 20, newRoute: 24 };
const IFLA = { address: 1, name: 3, master: 10, info: 18, namespace: 28, tx: 31, rx: 32 };
const INFO = { kind: 1, data: 2, portData: 5 };
const IFA = { local: 2, broadcast: 4 };
const RTA = { destination: 1, device: 4, gateway: 5, source: 7 };
const [VETH_PEER, PORT_HAIRPIN, AF_INET, LOOPBACK_INDEX] = [1, 4, 2, 1];
/** The table, protocol, scope and type of `struct rtmsg`. */
const ROUTES = { unicast: [254, 3, 0, 1], local: [255, 3, 254, 2] };
/** `struct ifinfomsg`. */
const [UP, DOWN] = [words(0, 0, 1, 1), words(0, 0, 0, 1)];

/** Returns 0 if there is no such interface. */
export function interfaceIndex(name: string): number {
  const body = [words(0, 0, 0, 0), attribute(IFLA.name, name)];
  const request = { what: `finding ${name}`, type: RTM.getLink, ignores: 'ENODEV', body };
  return askKernel('route', request)[0]?.readUInt32LE(4) ?? 0;
}

export function createBridge({ device, gateway, subnet }: BridgeRecord): void {
  const kind = nested(IFLA.info, attribute(INFO.kind, 'bridge'));
  createLink(device, attribute(IFLA.address, macOf(gateway)), kind);
  setParameter(`ipv4/conf/${device}/accept_redirects`, 0);
  setParameter(`ipv4/conf/${device}/route_localnet`, 1);
  guardBridge(interfaceIndex(device), bytesOf(gateway));
  addAddress(device, gateway, subnet);
  changeLink(device, UP);
}

export function deleteInterface(name: string): void {
  const body = [DOWN, attribute(IFLA.name, name)];
  askKernel('route', { what: `deleting ${name}`, type: RTM.deleteLink, ignores: 'ENODEV', body });
}

export function plugIn({ bridge, veth }: MemberLink): void {
  changeLink(veth, UP, attribute(IFLA.master, words(interfaceIndex(bridge.device))));
  // With br_netfilter, a connection to the container's own published port leaves by the same port.
  const hairpin = nested(INFO.portData, attribute(PORT_HAIRPIN, Buffer.of(1)));
  changeLink(veth, UP, nested(IFLA.info, hairpin));
}

/** Deleting the pair would block for much longer. The kernel deletes it with the namespace. */
export function unplug({ veth }: MemberLink): void {
  const body = [DOWN, attribute(IFLA.name, veth), attribute(IFLA.master, words(0))];
  askKernel('route', { what: `unplugging ${veth}`, type: RTM.newLink, ignores: 'ENODEV', body });
}

/** Gives a new namespace its interfaces. `main` has the default route, unless it is internal. */
export function connectNamespace(
  namespace: number,
  links: readonly MemberLink[],
  { macAddress, main }: { macAddress: string | undefined; main: MemberLink | undefined },
): void {
  const queues = [attribute(IFLA.tx, words(1)), attribute(IFLA.rx, words(1))];
  for (const [at, link] of links.entries()) {
    const chosen = at === 0 && macAddress && Buffer.from(macAddress.replace(/\W/g, ''), 'hex');
    const peer = nested(
      VETH_PEER,
      DOWN,
      attribute(IFLA.name, `eth${at}`),
      attribute(IFLA.address, chosen || macOf(link.address)),
      attribute(IFLA.namespace, words(namespace)),
      ...queues,
    );
    const kind = nested(IFLA.info, attribute(INFO.kind, 'veth'), nested(INFO.data, peer));
    createLink(link.veth, kind, ...queues);
    guardLoopback(interfaceIndex(link.veth));
    plugIn(link);
  }
  inNamespace(namespace, () => {
    changeLink('lo', UP);
    for (const [at, { address, bridge }] of links.entries()) {
      setParameter(`ipv6/conf/eth${at}/disable_ipv6`, 1);
      if (macAddress) setParameter(`ipv4/conf/eth${at}/arp_notify`, 1);
      addAddress(`eth${at}`, address, bridge.subnet);
      changeLink(`eth${at}`, UP);
    }
    if (!main) return;
    const gateway = attribute(RTA.gateway, bytesOf(main.bridge.gateway));
    if (main.bridge.isInternal) addRoute('unicast', ROUTED_RESOLVER, 32, gateway);
    else addRoute('unicast', '0.0.0.0', 0, gateway);
    // Queries leave the namespace, which they could not with a loopback address as their source.
    const source = attribute(RTA.source, bytesOf(main.address));
    addRoute('local', EMBEDDED_RESOLVER, 32, source, attribute(RTA.device, words(LOOPBACK_INDEX)));
  });
}

function createLink(name: string, ...attributes: Buffer[]): void {
  const body = [DOWN, attribute(IFLA.name, name), ...attributes];
  askKernel('route', { what: `creating ${name}`, type: RTM.newLink, mode: 'create', body });
  // Otherwise a container could advertise itself to this machine as a router.
  setParameter(`ipv6/conf/${name}/disable_ipv6`, 1);
}

function changeLink(name: string, state: Buffer, ...attributes: Buffer[]): void {
  const body = [state, attribute(IFLA.name, name), ...attributes];
  askKernel('route', { what: `configuring ${name}`, type: RTM.newLink, body });
}

function addAddress(device: string, address: string, subnet: string): void {
  const length = Number(subnet.split('/')[1]);
  const broadcast = words(bytesOf(address).readUInt32BE() | (2 ** (32 - length) - 1)).reverse();
  const body = [
    Buffer.of(AF_INET, length, 0, 0),
    words(interfaceIndex(device)),
    attribute(IFA.local, bytesOf(address)),
    attribute(IFA.broadcast, broadcast),
  ];
  askKernel('route', { what: `adding ${address}`, type: RTM.newAddress, mode: 'create', body });
}

function addRoute(kind: keyof typeof ROUTES, to: string, length: number, ...rest: Buffer[]): void {
  const header = Buffer.of(AF_INET, length, 0, 0, ...ROUTES[kind], 0, 0, 0, 0);
  const body = [header, attribute(RTA.destination, bytesOf(to)), ...rest];
  askKernel('route', { what: `routing ${to}`, type: RTM.newRoute, mode: 'create', body });
}

/** Derived from the address, so that the neighbours' ARP caches stay valid when it is reused. */
function macOf(address: string): Buffer {
  return Buffer.of(0x02, 0x74, ...bytesOf(address));
}

function bytesOf(address: string): Buffer {
  return Buffer.from(addressBytes(address) ?? []);
}
