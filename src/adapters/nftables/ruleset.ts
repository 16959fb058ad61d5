/**
 * Writes the rules of a node in the language of nft(8). Each kind of rule has a chain:
 *
 *   lead_program     redirects a process from the address of a used service to its listener
 *   lead_container   the same for a container, whose packets come from outside
 *   keep_program     tells the listener which port a process has dialled
 *   keep_container   the same for a container
 *   guard_sources    drops forged packets of containers, before connection tracking sees them
 *   guard_sent       rejects what programs on this machine may not reach. It runs before all
 *                    chains that rewrite addresses
 *   require_user     rejects packets without a user, for guard_sent
 *   guard_received   rejects what containers and other machines may not reach
 *   guard_routed     rejects the same on the way to a container's own address
 *   guard_bridged    keeps containers from impersonating this machine. It is in a bridge table
 *   guard_delivered  keeps other machines from impersonating the members of a container's network
 *
 * `route-rules.ts` adds to these chains, and has more:
 *
 *   leave_loopback    gives a packet from loopback a source with which it can be routed to a bridge
 *   enter_loopback    the same for the destination of a packet from a bridge
 *   restore_loopback  restores that destination after routing
 *   require_owner     drops the responses of a program that has taken the port of a target
 *   guard_leaving     keeps redirected packets on the bridges
 *   guard_targets     keeps them from a container that has taken the address of a target
 *   guard_clients     drops the packets of a container that has taken the address of a client
 *
 * Packets between containers pass through these chains only if the module br_netfilter is loaded,
 * so a container with closed ports also has rules in its own network namespace (ADR 0041).
 */
import type {
  Client,
  ClosedPort,
  ContainerClient,
  InstanceRules,
  ServiceAddress,
  SharedSubnet,
  SourceFilter,
} from '../../ports/network-rules.ts';
import { ROUTED_MARK, routeRules } from './route-rules.ts';

const CHAINS = {
  inet: {
    lead_program: 'type nat hook output priority -100',
    lead_container: 'type nat hook prerouting priority -100',
    keep_program: 'type nat hook postrouting priority 100',
    keep_container: 'type nat hook input priority 100',
    require_user: '',
    require_owner: '',
    guard_sources: 'type filter hook prerouting priority -300',
    guard_sent: 'type filter hook output priority -150',
    guard_received: 'type filter hook input priority 0',
    guard_routed: 'type filter hook forward priority 0',
    guard_leaving: 'type filter hook postrouting priority 0',
    leave_loopback: 'type filter hook output priority -120',
    enter_loopback: 'type filter hook prerouting priority -90',
    restore_loopback: 'type filter hook input priority 200',
  },
  bridge: {
    guard_bridged: 'type filter hook forward priority -200',
    guard_delivered: 'type filter hook output priority -200',
    guard_targets: 'type filter hook postrouting priority 0',
    guard_clients: 'type filter hook prerouting priority -300',
  },
};
export type Family = keyof typeof CHAINS;
/**
 * Matches only packets towards a listener. While nothing listens on a port, a client may be using
 * it as its source port.
 */
const TO_LISTENER = 'ct direction original';
const PROTOCOLS = 'meta l4proto { tcp, udp }';
export type Rule = readonly [
  chain: keyof (typeof CHAINS.inet & typeof CHAINS.bridge),
  text: string,
];

export interface Table {
  readonly family: Family;
  /** Replaces the table atomically, or removes it if there are no rules. */
  readonly text: string;
  /** The number of rules and chains, plus one for the table itself. 0 if the table is removed. */
  readonly objects: number;
}

export function tableOf(family: Family, name: string, instances: readonly InstanceRules[]): Table {
  const ofInstances = instances.flatMap(({ client, closed, services, sourceFilter }) => [
    ...(sourceFilter ? sourceRules(sourceFilter) : []),
    ...services.flatMap((service) => serviceRules(client, service)),
    ...services.flatMap((service) => keptPortRules(client, service)),
    ...closed.flatMap((port) => [
      ...closingRules(client, port),
      ...startRules(client, port),
      ...addressRules(client, port),
      ...subnetsOf(client).flatMap((subnet) => subnetRules(subnet, port)),
    ]),
  ]);
  const rules = [...routeRules(instances, sourcesOf), ...ofInstances];
  const chains = Object.entries(CHAINS[family]).map(([chain, type]) => {
    const own = rules.flatMap(([of, text]) => (of === chain ? text : []));
    return { name: chain, type, rules: [...new Set(own)] };
  });
  return writeTable(family, name, chains);
}

/**
 * The rules for a container's network namespace, where closed ports accept only the container
 * itself, this machine, and the members of the networks that it has joined.
 */
export function containerRulesetOf(
  client: ContainerClient & { readonly address: string; readonly gateway: string },
  closed: readonly ClosedPort[],
): string {
  const refusals = closed.flatMap(({ containerPort: port, protocol }) => {
    if (port === undefined) return [];
    // The TCP rule is stateless, so that it also cuts connections that predate these rules.
    return protocol === 'tcp'
      ? `tcp dport ${port} reject`
      : `udp dport ${port} ${TO_LISTENER} reject`;
  });
  // The node's own connections use IPv4, so it needs no access from its IPv6 address.
  const accepted = client.subnets?.map(({ address, gateway, subnet }) =>
    familyOf(subnet) === 'ip'
      ? `ip saddr ${subnet} ip daddr ${address} accept`
      : `ip6 saddr ${subnet} ip6 saddr != ${gateway} ip6 daddr ${address} accept`,
  ) ?? [`ip saddr ${client.gateway} ip daddr ${client.address} accept`];
  const rules = ['iifname "lo" accept', ...accepted];
  const chain = { name: 'guard_received', type: CHAINS.inet.guard_received };
  return writeTable('inet', 'tendril', [{ ...chain, rules: [...rules, ...refusals] }]).text;
}

function writeTable(
  family: Family,
  name: string,
  chains: readonly { name: string; type: string; rules: readonly string[] }[],
): Table {
  const table = `table ${family} ${name}`;
  // The first line makes sure that there is a table to delete.
  const removal = `${table}\ndelete ${table}\n`;
  const count = chains.flatMap(({ rules }) => rules).length;
  if (count === 0) return { family, text: removal, objects: 0 };
  const texts = chains.map(({ name: chain, rules, type }) => {
    return `  chain ${chain} {\n${[type, ...rules]
      .filter(Boolean)
      .map((line) => `    ${line}\n`)
      .join('')}  }\n`;
  });
  const text = `${removal}${table} {\n${texts.join('')}}\n`;
  return { family, text, objects: 1 + chains.length + count };
}

/**
 * Lets only `users` send the packets. A socket that the kernel opens for a program, as for SMC or
 * RDS, has no user, so no comparison with a user id would match it.
 */
function allowOnly(users: string | number, packets: string, verdict = 'reject'): Rule[] {
  return [
    ['guard_sent', `${packets} meta skuid != ${users} ${verdict}`],
    ['guard_sent', `${packets} ct state new jump require_user`],
    ['require_user', 'meta skuid >= 0 return'],
    ['require_user', 'reject'],
  ];
}

function serviceRules(client: Client, { address, listener }: ServiceAddress): Rule[] {
  const { host, port } = listener;
  const toListener = `ip daddr ${address} ${PROTOCOLS} dnat ip to ${host}:${port}`;
  if ('uid' in client && client.uid === null) return [['lead_program', toListener]];
  if ('uid' in client)
    return [
      ['lead_program', `meta skuid ${client.uid} ${toListener}`],
      ...allowOnly(`${client.uid}`, `ip daddr ${address}`),
    ];
  const own = sourcesOf(client);
  const otherSource = own === null ? 'iifname "lo"' : `ip saddr != ${own}`;
  return [
    ['lead_container', own === null ? toListener : `ip saddr ${own} ${toListener}`],
    [
      'guard_received',
      `${otherSource} ip daddr ${host} ${PROTOCOLS} th dport ${port} ${TO_LISTENER} reject`,
    ],
  ];
}

/** The engine chooses which of a container's networks has its default route. */
function sourcesOf(client: ContainerClient): string | null {
  const addresses = subnetsOf(client).flatMap(({ address, subnet }) =>
    address !== undefined && familyOf(subnet) === 'ip' ? address : [],
  );
  return addresses.length > 1 ? `{ ${addresses.join(', ')} }` : client.address;
}

/**
 * Rewrites the source of a connection to `127.X.Y.254:DIALLED_PORT`. X and Y are the two bytes of
 * the original source port, which follows the 20 bytes of the IP header, so the connections of a
 * client stay distinct.
 */
function keptPortRules(client: Client, { address, keepsPort }: ServiceAddress): Rule[] {
  if (!keepsPort) return [];
  const source = '@nh,152,32 & 0x00ffff00 | 0x7f0000fe : ct original proto-dst';
  return ['tcp', 'udp'].map((protocol) => [
    'uid' in client ? 'keep_program' : 'keep_container',
    `meta l4proto ${protocol} ct original ip daddr ${address} snat ip to ${source}`,
  ]);
}

function closingRules(client: Client, { port, protocol, reach }: ClosedPort): Rule[] {
  const packets = `${protocol} dport ${port} ${TO_LISTENER}`;
  const remote: Rule = ['guard_received', `iifname != "lo" ${packets} reject`];
  if (reach === 'node') return [remote];
  // Allow root, which tendril runs as, and the instance's user, which health check commands run as.
  const users = 'uid' in client && client.uid !== null ? `{ 0, ${client.uid} }` : '0';
  return [remote, ...allowOnly(users, `oifname "lo" ${packets}`)];
}

/**
 * Builds temporary rules that protect a starting container until it has its own. They also match
 * the other containers on its network, so they drop packets instead of rejecting them, which lets
 * TCP retry. Published ports and declared uses are not affected.
 */
function startRules(client: Client, { containerPort, protocol, reach }: ClosedPort): Rule[] {
  if ('uid' in client || !client.startsIn || containerPort === undefined) return [];
  const opening = protocol === 'tcp' ? ' tcp flags & (syn | ack) == syn' : '';
  const toPort = `${protocol} dport ${containerPort}${opening}`;
  const packets = `ip daddr ${client.startsIn} ${toPort}`;
  const others: Rule[] = [
    ['guard_bridged', `${packets} meta mark & ${ROUTED_MARK} == 0 drop`],
    ['guard_bridged', `ether type ip6 ${toPort} drop`],
    ['guard_routed', `${packets} ct status & dnat == 0 drop`],
  ];
  return reach === 'node' ? others : [...others, ...allowOnly(0, packets, 'drop')];
}

/**
 * The container accepts packets from this machine's address, so these rules decide who may use that
 * address.
 */
function addressRules(client: Client, { containerPort, protocol, reach }: ClosedPort): Rule[] {
  if ('uid' in client || client.subnets || !client.gateway || containerPort === undefined)
    return [];
  const packets = `ip daddr ${client.address} ${protocol} dport ${containerPort} ${TO_LISTENER}`;
  const others: Rule[] = [
    ['guard_routed', `${packets} reject`],
    // Drop bridged frames that claim this machine's address. Its real frames do not pass through
    // this chain, so these must have been forged with CAP_NET_RAW.
    ['guard_bridged', `ip saddr ${client.gateway} drop`],
    ['guard_bridged', `arp saddr ip ${client.gateway} drop`],
  ];
  return reach === 'node' ? others : [...others, ...allowOnly(0, packets)];
}

/**
 * The container accepts packets from its whole subnet, so these rules stop the packets that do not
 * come from another member. While the container starts, they cover the subnet as `startRules` does.
 */
function subnetRules(
  { address, gateway, subnet }: SharedSubnet,
  { containerPort, protocol, reach }: ClosedPort,
): Rule[] {
  if (containerPort === undefined) return [];
  const ip = familyOf(subnet);
  const toPort = `${ip} daddr ${address ?? subnet} ${protocol} dport ${containerPort}`;
  const isStarting = address === undefined;
  const packets = isStarting
    ? `${toPort} ct state new ct status & dnat == 0`
    : `${toPort} ${TO_LISTENER}`;
  const verdict = isStarting ? 'drop' : 'reject';
  const others: Rule[] = [
    ['guard_routed', `${packets} ${ip} saddr != ${subnet} ${verdict}`],
    // The frames of members do not pass through this chain, so such a source address is forged.
    ['guard_delivered', `${toPort} ${ip} saddr ${subnet} ${ip} saddr != ${gateway} drop`],
  ];
  if (reach === 'node') return others;
  const sent = isStarting ? `${toPort} ct state new` : packets;
  return [...others, ...allowOnly(0, sent, verdict)];
}

/**
 * Packets between members may have any source, because a member may be a VPN's router. Neighbour
 * discovery needs the link-local and the unspecified address, neither of which is routed.
 */
function sourceRules({ bridges, subnets }: SourceFilter): Rule[] {
  const forged = (['ip', 'ip6'] as const).flatMap((ip) => {
    const own = subnets.flatMap(({ subnet }) => (familyOf(subnet) === ip ? subnet : []));
    const outside = (field: string, ranges: readonly string[]) =>
      ranges.map((range) => ` ${ip} ${field} != ${range}`).join('');
    const foreign =
      ip === 'ip'
        ? `meta nfproto ipv4${outside('saddr', own)}`
        : `meta nfproto ipv6${outside('saddr', [...own, 'fe80::/10', '::'])}`;
    return [foreign + outside('daddr', own), `${foreign} fib daddr type != unicast`];
  });
  // The kernel itself refuses its own addresses as a source only in IPv4.
  const asNode = subnets.flatMap(({ gateway }) =>
    familyOf(gateway) === 'ip6' ? `ip6 saddr ${gateway}` : [],
  );
  return bridges.flatMap((bridge) =>
    [...forged, ...asNode, 'ip daddr 127.0.0.0/8'].map(
      (packets): Rule => ['guard_sources', `iifname "${bridge}" ${packets} drop`],
    ),
  );
}

function subnetsOf(client: Client): readonly SharedSubnet[] {
  return ('uid' in client ? undefined : client.subnets) ?? [];
}

function familyOf(subnet: string): 'ip' | 'ip6' {
  return subnet.includes(':') ? 'ip6' : 'ip';
}
