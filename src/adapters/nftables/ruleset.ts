/**
 * Writes the rules of a node in the language of nft(8). Each kind of rule has a chain:
 *
 *   lead_program     redirects a process from the address of a used service to its listener
 *   lead_container   the same for a container, whose packets come from outside
 *   guard_sent       rejects what programs on this machine may not reach. It runs before all
 *                    chains that rewrite addresses
 *   guard_received   rejects what containers and other machines may not reach
 *   guard_routed     rejects the same on the way to a container's own address
 *   guard_bridged    keeps containers from impersonating this machine. It is in a bridge table
 *
 * Packets between containers pass through these chains only if the module br_netfilter is loaded,
 * so a container with closed ports also has rules in its own network namespace (ADR 0055).
 */
import type {
  Client,
  ClosedPort,
  InstanceRules,
  ServiceAddress,
} from '../../ports/network-rules.ts';

const CHAINS = {
  inet: {
    lead_program: 'type nat hook output priority -100',
    lead_container: 'type nat hook prerouting priority -100',
    guard_sent: 'type filter hook output priority -150',
    guard_received: 'type filter hook input priority 0',
    guard_routed: 'type filter hook forward priority 0',
  },
  bridge: { guard_bridged: 'type filter hook forward priority -200' },
};
export type Family = keyof typeof CHAINS;
/**
 * Matches only packets towards a listener. While nothing listens on a port, a client may be using
 * it as its source port.
 */
const TO_LISTENER = 'ct direction original';
const PROTOCOLS = 'meta l4proto { tcp, udp }';
type Rule = readonly [chain: keyof (typeof CHAINS.inet & typeof CHAINS.bridge), text: string];

export interface Table {
  readonly family: Family;
  /** Replaces the table atomically, or removes it if there are no rules. */
  readonly text: string;
  /** The number of rules and chains, plus one for the table itself. 0 if the table is removed. */
  readonly objects: number;
}

export function tableOf(family: Family, name: string, instances: readonly InstanceRules[]): Table {
  const rules = instances.flatMap(({ client, closed, services }) => [
    ...services.flatMap((service) => serviceRules(client, service)),
    ...closed.flatMap((port) => [
      ...closingRules(client, port),
      ...startRules(client, port),
      ...addressRules(client, port),
    ]),
  ]);
  const chains = Object.entries(CHAINS[family]).map(([chain, type]) => {
    const own = rules.flatMap(([of, text]) => (of === chain ? text : []));
    return { name: chain, type, rules: [...new Set(own)] };
  });
  return writeTable(family, name, chains);
}

/**
 * The rules for a container's network namespace, where closed ports accept only the container
 * itself and this machine.
 */
export function containerRulesetOf(
  { address, gateway }: { readonly address: string; readonly gateway: string },
  closed: readonly ClosedPort[],
): string {
  const refusals = closed.flatMap(({ containerPort: port, protocol }) => {
    if (port === undefined) return [];
    // The TCP rule is stateless, so that it also cuts connections that predate these rules.
    return protocol === 'tcp'
      ? `tcp dport ${port} reject`
      : `udp dport ${port} ${TO_LISTENER} reject`;
  });
  const rules = ['iifname "lo" accept', `ip saddr ${gateway} ip daddr ${address} accept`];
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
    return `  chain ${chain} {\n${[type, ...rules].map((line) => `    ${line}\n`).join('')}  }\n`;
  });
  const text = `${removal}${table} {\n${texts.join('')}}\n`;
  return { family, text, objects: 1 + chains.length + count };
}

function serviceRules(client: Client, { address, listener }: ServiceAddress): Rule[] {
  const { host, port } = listener;
  const toListener = `ip daddr ${address} ${PROTOCOLS} dnat ip to ${host}:${port}`;
  if ('uid' in client && client.uid === null) return [['lead_program', toListener]];
  if ('uid' in client)
    return [
      ['lead_program', `meta skuid ${client.uid} ${toListener}`],
      ['guard_sent', `meta skuid != ${client.uid} ip daddr ${address} reject`],
    ];
  const { address: own } = client;
  const otherSource = own === null ? 'iifname "lo"' : `ip saddr != ${own}`;
  return [
    ['lead_container', own === null ? toListener : `ip saddr ${own} ${toListener}`],
    [
      'guard_received',
      `${otherSource} ip daddr ${host} ${PROTOCOLS} th dport ${port} ${TO_LISTENER} reject`,
    ],
  ];
}

function closingRules(client: Client, { port, protocol, reach }: ClosedPort): Rule[] {
  const packets = `${protocol} dport ${port} ${TO_LISTENER}`;
  const remote: Rule = ['guard_received', `iifname != "lo" ${packets} reject`];
  if (reach === 'node') return [remote];
  // Allow root, which tendril runs as, and the instance's user, which health check commands run as.
  const users = 'uid' in client && client.uid !== null ? `{ 0, ${client.uid} }` : '0';
  return [remote, ['guard_sent', `oifname "lo" ${packets} meta skuid != ${users} reject`]];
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
    ['guard_bridged', `${packets} drop`],
    ['guard_bridged', `ether type ip6 ${toPort} drop`],
    ['guard_routed', `${packets} ct status & dnat == 0 drop`],
  ];
  return reach === 'node' ? others : [...others, ['guard_sent', `${packets} meta skuid != 0 drop`]];
}

/**
 * The container accepts packets from this machine's address, so these rules decide who may use that
 * address.
 */
function addressRules(client: Client, { containerPort, protocol, reach }: ClosedPort): Rule[] {
  if ('uid' in client || !client.gateway || containerPort === undefined) return [];
  const packets = `ip daddr ${client.address} ${protocol} dport ${containerPort} ${TO_LISTENER}`;
  const others: Rule[] = [
    ['guard_routed', `${packets} reject`],
    // Drop bridged frames that claim this machine's address. Its real frames do not pass through
    // this chain, so these must have been forged with CAP_NET_RAW.
    ['guard_bridged', `ip saddr ${client.gateway} drop`],
    ['guard_bridged', `arp saddr ip ${client.gateway} drop`],
  ];
  return reach === 'node'
    ? others
    : [...others, ['guard_sent', `${packets} meta skuid != 0 reject`]];
}
