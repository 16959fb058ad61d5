/**
 * Writes the rules of a node in the language of nft(8). Each kind of rule has a chain:
 *
 *   lead_program     leads a process from the address of a used service to its listener
 *   lead_container   the same for a container, whose packets come from outside
 *   guard_sent       refuses what programs of this machine may not reach. It comes before all
 *                    chains that change addresses
 *   guard_received   refuses what containers and other machines may not reach
 */
import type {
  Client,
  ClosedPort,
  InstanceRules,
  ServiceAddress,
} from '../../ports/network-rules.ts';

const CHAINS = {
  lead_program: 'type nat hook output priority -100',
  lead_container: 'type nat hook prerouting priority -100',
  guard_sent: 'type filter hook output priority -150',
  guard_received: 'type filter hook input priority 0',
};
/** While nothing listens on a port, a client may have it. */
const TO_LISTENER = 'ct direction original';
const PROTOCOLS = 'meta l4proto { tcp, udp }';
type Rule = readonly [chain: keyof typeof CHAINS, text: string];

/** The text replaces the table in one step. Without rules, it removes the table. */
export function rulesetOf(table: string, instances: readonly InstanceRules[]): string {
  // The first line makes sure that there is a table to delete.
  const removal = `table inet ${table}\ndelete table inet ${table}\n`;
  const rules = instances.flatMap(({ client, closed, services }) => [
    ...services.flatMap((service) => serviceRules(client, service)),
    ...closed.flatMap((port) => closingRules(client, port)),
  ]);
  if (rules.length === 0) return removal;
  const chains = Object.entries(CHAINS).map(([name, type]) => {
    const own = rules.flatMap(([chain, text]) => (chain === name ? text : []));
    return `  chain ${name} {\n${[type, ...own].map((line) => `    ${line}\n`).join('')}  }\n`;
  });
  return `${removal}table inet ${table} {\n${chains.join('')}}\n`;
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
  const stranger = own === null ? 'iifname "lo"' : `ip saddr != ${own}`;
  return [
    ['lead_container', own === null ? toListener : `ip saddr ${own} ${toListener}`],
    [
      'guard_received',
      `${stranger} ip daddr ${host} ${PROTOCOLS} th dport ${port} ${TO_LISTENER} reject`,
    ],
  ];
}

function closingRules(client: Client, { port, protocol, reach }: ClosedPort): Rule[] {
  const packets = `${protocol} dport ${port} ${TO_LISTENER}`;
  const remote: Rule = ['guard_received', `iifname != "lo" ${packets} reject`];
  if (reach === 'node') return [remote];
  // Tendril runs as root. The commands of health checks run as the instance.
  const users = 'uid' in client && client.uid !== null ? `{ 0, ${client.uid} }` : '0';
  return [remote, ['guard_sent', `oifname "lo" ${packets} meta skuid != ${users} reject`]];
}
