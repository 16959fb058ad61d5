/**
 * Picks Docker's rules from an earlier output of `iptables-save`, and writes the input for
 * `iptables-restore --noflush` that brings them back (ADR 0041).
 *
 *  - docker/no-stale-rules: The rules of a network or a published port are restored only while the
 *    engine has it. A stale rule would lead to whichever container gets the address next.
 */
import type { EngineTopology } from '../../ports/network-rules.ts';

interface Chain {
  /** `-` unless the chain is built in. */
  readonly policy: string;
  readonly rules: string[];
}
type Chains = ReadonlyMap<string, Chain>;

/** Each table is committed separately, so the ones that block come before the one that forwards. */
const TABLES = ['raw', 'filter', 'nat'];
/** Docker leaves this chain to the operator, who restricts published ports in it. */
const USER_CHAIN = 'DOCKER-USER';
const HAIRPIN = /^-s (\S+) -d \1 .*--dport \d+ -j MASQUERADE$/;
/** Docker 28 protects the ports that are published on loopback in this way. */
const LOOPBACK_ONLY = /^-d 127\.\S+ ! -i lo .*--dport \d+ -j DROP$/;

/** The tables in which packets reach Docker's main chain. */
export function findDockerTables(listing: string): string[] {
  return TABLES.filter((table) =>
    [...parseTable(listing, table).values()].some(({ rules }) =>
      rules.some((rule) => targetOf(rule) === 'DOCKER'),
    ),
  );
}

export function hasLostRules(saved: string, current: string): boolean {
  const present = findDockerTables(current);
  return findDockerTables(saved).some((table) => !present.includes(table));
}

export function findBridgesWithoutRules(listing: string, bridges: readonly string[]): string[] {
  const known = devicesOf(listing);
  return bridges.filter((bridge) => !known.includes(bridge));
}

export function planRestoration(saved: string, current: string, engine: EngineTopology): string {
  const isComplete = findBridgesWithoutRules(saved, engine.bridges).length === 0;
  return forEachTable((table) => {
    const [before, now] = [parseTable(saved, table), parseTable(current, table)];
    const wanted = selectRules(before, now, engine);
    const lines = [...wanted.keys()].flatMap((name) =>
      now.has(name) || before.get(name)?.policy !== '-' ? [] : `-N ${name}`,
    );
    for (const [name, rules] of wanted)
      lines.push(...insertRules(name, rules, before.get(name)?.rules, now.get(name)?.rules));
    // Docker's policy protects unpublished ports, but would also drop what others forward.
    const forwarding = [before, now].flatMap((chains) => chains.get('FORWARD')?.rules ?? []);
    const isAlone = forwarding.every(
      (rule) => isDockerRule(rule, engine) || / br-\w{12} /.test(rule),
    );
    if (before.get('FORWARD')?.policy === 'DROP' && isAlone && isComplete)
      lines.push('-P FORWARD DROP');
    return lines;
  });
}

/** Deletes the rules of containers and networks that have gone between two views of the engine. */
export function planCleanup(current: string, before: EngineTopology, now: EngineTopology): string {
  return forEachTable((table) => {
    const chains = parseTable(current, table);
    const kept = selectRules(chains, chains, now);
    return [...selectRules(chains, chains, before)].flatMap(([name, rules]) =>
      rules.flatMap((rule) => (kept.get(name)?.includes(rule) ? [] : `-D ${name} ${rule}`)),
    );
  });
}

/** The saved rules that should exist, by chain. */
function selectRules(saved: Chains, now: Chains, engine: EngineTopology): Map<string, string[]> {
  const wanted = new Map<string, string[]>();
  for (const [name, { policy, rules }] of saved) {
    const live = rules.filter((rule) => isLive(rule, engine));
    if (name === USER_CHAIN) {
      const isReloaded = now.get(name)?.rules.some((rule) => rule !== '-j RETURN');
      if (!isReloaded) wanted.set(name, rules);
    } else if (name.startsWith('DOCKER')) wanted.set(name, live);
    else if (policy !== '-' && name !== 'INPUT')
      wanted.set(
        name,
        live.filter((rule) => isDockerRule(rule, engine)),
      );
  }
  // The operator's rules may jump to further chains. The loop also visits the chains that it adds.
  for (const rules of wanted.values())
    for (const target of rules.map(targetOf)) {
      const chain = saved.get(target);
      if (chain && !wanted.has(target) && !now.get(target)?.rules.length)
        wanted.set(target, chain.rules);
    }
  return wanted;
}

/** Inserts each missing rule behind those that preceded it, including other programs' rules. */
function insertRules(
  chain: string,
  wanted: readonly string[],
  saved: readonly string[] = [],
  current: readonly string[] = [],
): string[] {
  const rules = [...current];
  const lines: string[] = [];
  let position = 0;
  for (const rule of saved) {
    if (rules.includes(rule)) position = Math.max(position, rules.indexOf(rule) + 1);
    else if (wanted.includes(rule)) {
      rules.splice(position++, 0, rule);
      lines.push(`-I ${chain} ${position} ${rule}`);
    }
  }
  return lines;
}

/** For a rule of a built-in chain, which Docker shares with other programs. */
function isDockerRule(rule: string, { bridges }: EngineTopology): boolean {
  if (targetOf(rule).startsWith('DOCKER')) return true;
  if (HAIRPIN.test(rule) || LOOPBACK_ONLY.test(rule)) return true;
  return devicesOf(rule).some((device) => bridges.includes(device));
}

/** docker/no-stale-rules */
function isLive(rule: string, { bridges, ports }: EngineTopology): boolean {
  const port = Number(/--dport (\d+)/.exec(rule)?.[1]);
  const candidates = ports.filter(({ protocol }) => rule.includes(`-p ${protocol} `));
  if (LOOPBACK_ONLY.test(rule)) return candidates.some(({ hostPort }) => hostPort === port);
  if (!devicesOf(rule).every((device) => bridges.includes(device))) return false;
  const destination = /--to-destination (\S+)/.exec(rule)?.[1]?.replace(/[[\]]/g, '');
  if (destination)
    return candidates.some(
      (one) => one.hostPort === port && `${one.address}:${one.containerPort}` === destination,
    );
  const address = /-d (\S+)\/(?:32|128) /.exec(rule)?.[1];
  if (!address || !port || targetOf(rule) === 'DROP') return true;
  return candidates.some((one) => one.address === address && one.containerPort === port);
}

function targetOf(rule: string): string {
  return /(?:^| )-[jg] (\S+)/.exec(rule)?.[1] ?? '';
}

function devicesOf(rules: string): string[] {
  return [...rules.matchAll(/(?:^| )-[io] (\S+)/g)].map(([, device = '']) => device);
}

function forEachTable(plan: (table: string) => readonly string[]): string {
  return TABLES.map((table) => {
    const lines = plan(table);
    return lines.length === 0 ? '' : `*${table}\n${lines.join('\n')}\nCOMMIT\n`;
  }).join('');
}

function parseTable(listing: string, table: string): Chains {
  const chains = new Map<string, Chain>();
  const section = listing.split(/^\*/m).find((one) => one.startsWith(`${table}\n`)) ?? '';
  for (const [, name = '', policy = ''] of section.matchAll(/^:(\S+) (\S+)/gm))
    chains.set(name, { policy, rules: [] });
  for (const [, name = '', rule = ''] of section.matchAll(/^-A (\S+) (.+)$/gm))
    chains.get(name)?.rules.push(rule);
  return chains;
}
