/**
 * Writes the firewall rules of a node's bridges in the language of nft(8). What belongs to single
 * containers is in maps, so that a start only adds elements.
 *
 *  - oci/isolated-bridges: Nothing is routed into a bridge except replies and connections to
 *    published ports, and nothing at all into or out of an internal one.
 *  - oci/no-open-router: If Tendril has turned forwarding on, the machine forwards only for
 *    containers and guests. No container can send to its loopback addresses.
 */
import { type BridgeRecord, mainLinkOf, type NetworkRecords } from './network-records.ts';

export const BRIDGE_PREFIX = 'tdn';
export const ANY_ADDRESS = '0.0.0.0';
/** Docker's address for its resolver, which many configurations of nginx contain. */
export const EMBEDDED_RESOLVER = '127.0.0.11';
/** Port 53 of this address leads each container to its own name server. */
export const ROUTED_RESOLVER = '198.19.255.53';
/** Only root can listen on this port (RFC 4727), and port 53 stays free to be published. */
export const RESOLVER_PORT = 1021;
export const RESOLVER_SUBNET = '127.128.0.0/9';
/** The bit of a packet's mark that shows `guardBridge` that these rules are in place. */
export const CHECKED_MARK = 0x1000_0000;

const TRANSPORTS = 'meta l4proto { tcp, udp }';
/** Docker names a bridge after a hexadecimal id, whereas `br-lan` is a LAN. */
const ENGINE_BRIDGES = [
  ...['docker*', 'podman*', 'cni*'],
  ...[...'0123456789abcdef'].map((digit) => `br-${digit}*`),
];
const GUEST_BRIDGES = ['virbr*', 'lxcbr*', 'lxdbr*', 'incusbr*'];
export const MAPS = {
  ports: 'inet_proto . inet_service : ipv4_addr . inet_service',
  bound_ports: 'ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service',
  resolvers: 'ipv4_addr : ipv4_addr . inet_service',
};

export interface FirewallTable {
  readonly name: string;
  /** The maps and chains. Empty if the table should not exist. */
  readonly body: string;
  /** The number of maps, chains and rules. */
  readonly objects: number;
  /** The map of each element. The elements are written as `nft -n` lists them. */
  readonly elements: ReadonlyMap<string, keyof typeof MAPS>;
}

/** For the namespace of a container that has joined networks. */
export const EMBEDDED_RESOLVER_RULES = `table ip tendril-names {
  chain lead_queries {
    type nat hook output priority -101
    ip daddr ${EMBEDDED_RESOLVER} ${TRANSPORTS} th dport 53 dnat to ${ROUTED_RESOLVER}
  }
}
`;

/** oci/no-open-router. All nodes of a machine share this table, and it stays until a reboot. */
export const FORWARDING_TABLE = composeTable('tendril-forwarding', [], {
  guard_routed: [
    'type filter hook forward priority 0',
    'ct state established,related accept',
    'ct status dnat accept',
    ...[`${BRIDGE_PREFIX}*`, ...ENGINE_BRIDGES, ...GUEST_BRIDGES].map(
      (device) => `iifname "${device}" accept`,
    ),
    // With br_netfilter, frames that stay on one bridge pass through this chain too.
    'meta iifkind "bridge" meta oifkind "bridge" fib daddr . iif oif exists accept',
    'drop',
  ],
});

export function networkTableOf(name: string, records: NetworkRecords): FirewallTable {
  if (records.bridges.length === 0) return composeTable(name, [], {});
  const maps = Object.entries(MAPS).map(([map, type]) => `map ${map} { type ${type}; }`);
  const elements = new Map<string, keyof typeof MAPS>();
  for (const member of records.members) {
    const main = mainLinkOf(member);
    if (!main) continue;
    if (member.resolver !== defaultResolverOf(main.bridge))
      elements.set(`${main.address} : ${member.resolver} . ${RESOLVER_PORT}`, 'resolvers');
    for (const { containerPort, hostAddress, hostPort, protocol } of member.ports) {
      const key = `${protocol === 'tcp' ? 6 : 17} . ${hostPort}`;
      const element = `${key} : ${main.address} . ${containerPort}`;
      if (hostAddress === ANY_ADDRESS) elements.set(element, 'ports');
      else elements.set(`${hostAddress} . ${element}`, 'bound_ports');
    }
  }
  return { ...composeTable(name, maps, chainsOf(records.bridges)), elements };
}

/** Most containers are on one network and name no servers, and so need no rule of their own. */
export function defaultResolverOf({ device }: Pick<BridgeRecord, 'device'>): string {
  return resolverAddressOf(Buffer.from(device.slice(BRIDGE_PREFIX.length), 'hex'));
}

export function resolverAddressOf([a = 0, b = 0, c = 0]: Buffer): string {
  return `127.${a | 128}.${b}.${1 + (c % 253)}`;
}

/** The first line of each chain is its type. */
function chainsOf(bridges: readonly BridgeRecord[]): Record<string, string[]> {
  const own = `{ ${bridges.map(({ device }) => `"${device}"`).join(', ')} }`;
  const gateways = `{ ${bridges.map(({ gateway }) => gateway).join(', ')} }`;
  const queries = `ip daddr ${ROUTED_RESOLVER} ${TRANSPORTS} th dport 53`;
  const published = [
    'dnat ip to ip daddr . meta l4proto . th dport map @bound_ports',
    'dnat ip to meta l4proto . th dport map @ports',
  ].map((translation) => `fib daddr type local ${TRANSPORTS} ${translation}`);
  return {
    guard_loopback: [
      'type filter hook prerouting priority -300',
      `iifname ${own} ip daddr 127.0.0.0/8 drop`,
      `iifname ${own} ip saddr 127.0.0.0/8 drop`,
    ],
    // The addresses of used services come first, at priority -100.
    lead_received: [
      'type nat hook prerouting priority -99',
      'ip daddr 127.0.0.0/8 return',
      ...bridges.flatMap((bridge) =>
        ['ip saddr map @resolvers', `${defaultResolverOf(bridge)}:${RESOLVER_PORT}`].map(
          (to) =>
            `iifname "${bridge.device}" ip saddr ${bridge.subnet} ${queries} dnat ip to ${to}`,
        ),
      ),
      ...published,
    ],
    lead_sent: ['type nat hook output priority -99', ...published],
    // A name server sends from its network's gateway, and may reach only what its containers may.
    guard_queries: [
      'type filter hook output priority 0',
      ...bridges.map(
        ({ device, gateway }) =>
          `oifname "${device}" ip saddr ${gateways} ip saddr != ${gateway} ${TRANSPORTS} th dport 53 ct status & dnat == 0 drop`,
      ),
    ],
    guard_routed: [
      'type filter hook forward priority -1',
      ...bridges.flatMap(isolationRules),
      // Mobile links have a small MTU, and often lose the ICMP messages that say so.
      `iifname ${own} tcp flags & syn == syn tcp option maxseg size set rt mtu`,
      'ct state established,related accept',
      'ct status dnat accept',
      `oifname ${own} drop`,
      ...ENGINE_BRIDGES.map((device) => `oifname "${device}" iifname ${own} drop`),
    ],
    ...markingChainsOf(bridges),
    hide_sources: [
      'type nat hook postrouting priority 99',
      'oifname "lo" return',
      `oifname ${own} ip saddr 127.0.0.0/8 masquerade`,
      ...bridges.flatMap(({ device, subnet }) => [
        `ip saddr ${subnet} oifname != "${device}" masquerade`,
        `ip saddr ${subnet} ct status dnat masquerade`,
      ]),
    ],
  };
}

/** These chains come last, so that no other table overwrites the mark. */
function markingChainsOf(bridges: readonly BridgeRecord[]): Record<string, string[]> {
  const mark = `meta mark set meta mark | ${CHECKED_MARK}`;
  return {
    mark_routed: [
      'type filter hook postrouting priority 1000',
      ...bridges.map(({ device }) => `oifname "${device}" ${mark}`),
    ],
    // With br_netfilter, a translated packet may return to its bridge before postrouting.
    mark_bridged: [
      'type filter hook prerouting priority 1000',
      ...bridges.map(({ device, subnet }) => `iifname "${device}" ip daddr ${subnet} ${mark}`),
    ],
  };
}

/** oci/isolated-bridges */
function isolationRules({ device, isInternal, subnet }: BridgeRecord): string[] {
  const [from, to] = [`iifname "${device}"`, `oifname "${device}"`];
  const refused = isInternal
    ? [from, to]
    : [`${from} ip saddr != ${subnet}`, `${to} ip saddr ${subnet}`];
  return [`${from} ${to} accept`, ...refused.map((packets) => `${packets} drop`)];
}

function composeTable(
  name: string,
  maps: readonly string[],
  chains: Readonly<Record<string, readonly string[]>>,
): FirewallTable {
  const texts = Object.entries(chains).map(
    ([chain, lines]) => `chain ${chain} {\n${lines.join('\n')}\n}`,
  );
  const objects = maps.length + Object.values(chains).flat().length;
  return { name, body: [...maps, ...texts].join('\n'), objects, elements: new Map() };
}

export function hasOnlyGrown(table: FirewallTable, { body, elements }: FirewallTable): boolean {
  return body === table.body && [...elements.keys()].every((one) => table.elements.has(one));
}

/** The commands that turn `before` into `table`. Empty if they are equal. */
export function planTableChange(table: FirewallTable, before?: FirewallTable): string {
  const name = `ip ${table.name}`;
  const isKept = before?.body === table.body;
  const present: FirewallTable['elements'] = isKept ? before.elements : new Map();
  const lines = isKept ? [] : [`table ${name}`, `delete table ${name}`];
  if (!isKept && table.body !== '') lines.push(`table ${name} {\n${table.body}\n}`);
  for (const [element, map] of present)
    if (!table.elements.has(element))
      lines.push(`delete element ${name} ${map} { ${element.split(' : ')[0]} }`);
  for (const [element, map] of table.elements)
    if (!present.has(element)) lines.push(`add element ${name} ${map} { ${element} }`);
  return lines.map((line) => `${line}\n`).join('');
}
