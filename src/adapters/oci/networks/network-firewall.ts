/** Keeps the kernel's firewall and forwarding in line with a node's bridges and containers. */
import { run } from '../../shared/networks/network-programs.ts';
import { setParameter } from './namespaces.ts';
import { addElements, forgetUdpFlows, readRulesetGeneration } from './netfilter.ts';
import { type NetworkRecords, readOrEmpty } from './network-records.ts';
import {
  BRIDGE_PREFIX,
  type FirewallTable,
  FORWARDING_TABLE,
  hasOnlyGrown,
  networkTableOf,
  planTableChange,
  RESOLVER_SUBNET,
} from './network-ruleset.ts';

/** A parameter that the kernel only stores. It tells all nodes who has turned forwarding on. */
const MARK = { path: 'ipv4/conf/lo/tag', value: '7468' };
const FORWARDING = 'ipv4/ip_forward';
/** No table can accept what another one drops, and both Docker and ufw drop by default. */
const EXCEPTIONS = [
  `FORWARD -i ${BRIDGE_PREFIX}+ -o ${BRIDGE_PREFIX}+ -j ACCEPT`,
  `FORWARD -i ${BRIDGE_PREFIX}+ -m conntrack --ctstate DNAT -j ACCEPT`,
  `FORWARD -o ${BRIDGE_PREFIX}+ -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT`,
  `INPUT -d ${RESOLVER_SUBNET} -i ${BRIDGE_PREFIX}+ -m conntrack --ctstate DNAT -j ACCEPT`,
];
/** Goes below the owner's rules, which may restrict containers, but above a final refusal. */
const OUTBOUND = `-i ${BRIDGE_PREFIX}+ -j ACCEPT`;
const FINAL_RULE = /^-A FORWARD -j (DROP|REJECT|ufw-after-logging-forward)\b/;

/** Its methods must not run concurrently. */
export class NetworkFirewall {
  readonly #name: string;
  /** The tables that the kernel is believed to have, by name. */
  readonly #written = new Map<string, FirewallTable>();
  /** The published UDP ports of the last write, keyed by the port and its destination. */
  #udpPorts = new Map<string, number>();
  #checkedGeneration: number | undefined;

  constructor(node: string) {
    this.#name = `tendril-${node}-networks`;
  }

  async write(records: NetworkRecords): Promise<void> {
    const isUsed = records.bridges.length > 0;
    const isFirst = !this.#written.get(this.#name)?.body;
    const turnsOn = isUsed && readParameter(FORWARDING) === '0';
    if (turnsOn) setParameter(MARK.path, MARK.value);
    const tables = [networkTableOf(this.#name, records)];
    if (readParameter(MARK.path) === MARK.value) tables.push(FORWARDING_TABLE);
    await Promise.all([
      // A change of elements fails after a flush. The second attempt writes everything.
      this.#apply(tables).catch(() => this.#apply(tables)),
      isUsed && isFirst && addExceptions(),
    ]);
    if (turnsOn) setParameter(FORWARDING, 1);
    this.#redirectFlows(records);
  }

  /** Finds what other programs have changed, so that the next `write` restores it. */
  async inspect(): Promise<void> {
    const generation = readRulesetGeneration();
    if (generation === this.#checkedGeneration) return;
    for (const table of this.#written.values())
      if (table.body !== '' && !(await isInKernel(table))) this.#forget();
    await addExceptions();
    this.#checkedGeneration = generation;
  }

  /** Makes the next `inspect` look at everything. */
  distrust(): void {
    this.#checkedGeneration = undefined;
  }

  async #apply(tables: readonly FirewallTable[]): Promise<void> {
    try {
      let plan = '';
      for (const table of tables) {
        const before = this.#written.get(table.name);
        if (before && hasOnlyGrown(table, before)) addElements(table, before);
        else plan += planTableChange(table, before);
      }
      if (plan !== '') await run('nft', ['-f', '-'], plan);
    } catch (error) {
      this.#forget();
      throw error;
    }
    for (const table of tables) this.#written.set(table.name, table);
  }

  #forget(): void {
    this.#written.clear();
    this.#udpPorts = new Map([...this.#udpPorts.values()].map((port) => [`${port}`, port]));
  }

  #redirectFlows({ members }: NetworkRecords): void {
    const [before, now] = [this.#udpPorts, new Map<string, number>()];
    for (const { links, ports } of members)
      for (const { hostPort, protocol } of ports)
        if (protocol === 'udp') now.set(`${hostPort} ${links[0]?.veth}`, hostPort);
    const changed = [...before, ...now].filter(([key]) => before.has(key) !== now.has(key));
    forgetUdpFlows(changed.map(([, port]) => port));
    this.#udpPorts = now;
  }
}

function readParameter(path: string): string {
  return readOrEmpty(`/proc/sys/net/${path}`).trim();
}

async function isInKernel({ elements, name, objects }: FirewallTable): Promise<boolean> {
  const listing = await run('nft', ['-n', '--handle', 'list', 'table', 'ip', name]).catch(() => '');
  const listed = listing
    .split('elements = {')
    .slice(1)
    .flatMap((rest) => rest.slice(0, rest.indexOf('}')).split(','));
  return (
    listing.split('# handle ').length - 2 === objects &&
    listed.length === elements.size &&
    listed.every((element) => elements.has(element.trim()))
  );
}

async function addExceptions(): Promise<void> {
  const hasLegacyTable = readOrEmpty('/proc/net/ip_tables_names').includes('filter');
  for (const program of hasLegacyTable ? ['iptables', 'iptables-legacy'] : ['iptables']) {
    // Without the program, or with a table that it cannot read, there is nothing to add to.
    const listing = await run(program, ['--wait', '-S']).catch(() => '');
    if (!/ (DROP|REJECT)\b/.test(listing)) continue;
    const rules = listing.split('\n').filter((line) => line.startsWith('-A FORWARD '));
    if (!rules.includes(`-A FORWARD ${OUTBOUND}`)) {
      const at = rules.findIndex((rule) => FINAL_RULE.test(rule));
      const place = at < 0 ? ['-A', 'FORWARD'] : ['-I', 'FORWARD', `${at + 1}`];
      await run(program, ['--wait', ...place, ...OUTBOUND.split(' ')]);
    }
    for (const rule of EXCEPTIONS.filter((one) => !listing.includes(`-A ${one}\n`)))
      await run(program, ['--wait', '-I', ...rule.split(' ')]);
  }
}
