/** Finds the bridge ports of containers, and lets them reach each other across networks. */
import { readFileSync } from 'node:fs';
import * as z from 'zod/mini';
import { isEqual } from '../../core/base/equal.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import type { ContainerClient } from '../../ports/network-rules.ts';
import { run } from '../shared/networks/network-programs.ts';
import { ROUTED_MARK } from './route-rules.ts';

const linksSchema = z.array(
  z.object({
    ifindex: z.optional(z.int()),
    ifname: z.optional(z.string()),
    master: z.optional(z.string()),
    link_index: z.optional(z.int()),
    addr_info: z.optional(z.array(z.object({ local: z.optional(z.string()) }))),
  }),
);
const chainSchema = z.object({
  family: z.string(),
  table: z.string(),
  name: z.string(),
  hook: z.optional(z.string()),
  policy: z.optional(z.string()),
});
const ruleSchema = z.object({
  chain: z.string(),
  expr: z.array(z.record(z.string(), z.unknown())),
});
const matchSchema = z.object({ op: z.string(), left: z.unknown(), right: z.unknown() });
const listingSchema = z.object({
  nftables: z.array(z.object({ chain: z.optional(chainSchema), rule: z.optional(ruleSchema) })),
});

/** The rule `ct status dnat accept`, which the built-in backend has before its final `drop`. */
const ACCEPT_DNAT = [
  { match: { op: 'in', left: { ct: { key: 'status' } }, right: 'dnat' } },
  { accept: null },
];

/** How the bridges of Docker, Podman and the built-in backend begin, and the ports on them. */
const CONTAINER_DEVICES = ['docker', 'br-', 'podman', 'cni-', 'tdn', 'veth'];

const MARK = `0x${ROUTED_MARK.toString(16)}`;
const FLOWS = '-m conntrack --ctstate DNAT --ctorigdst 198.18.0.0/16';
/**
 * Match the connections that were dialled to a used service. The mark excludes Docker's published
 * ports, in case the machine's own address is in the same range.
 */
const EXCEPTIONS = [
  `DOCKER-USER -m mark --mark ${MARK}/${MARK} ${FLOWS} -j ACCEPT`,
  `DOCKER-USER ${FLOWS} --ctdir REPLY -j ACCEPT`,
];

export function namespaceOf({ namespace, pid }: ContainerClient): string | undefined {
  return pid ? `/proc/${pid}/ns/net` : namespace;
}

export function hasDevice(device: string): boolean {
  const lines = readFileSync('/proc/net/dev', 'utf8').split('\n');
  return lines.some((line) => line.trimStart().startsWith(`${device}:`));
}

/** Returns this machine's end of the veth pair for each address of the container. */
export async function findBridgePorts(container: ContainerClient): Promise<Map<string, string>> {
  const namespace = namespaceOf(container);
  const ports = new Map<string, string>();
  if (!namespace) return ports;
  const parse = (text: string) => linksSchema.parse(parseJson(text));
  const [inside, outside] = await Promise.all([
    run('nsenter', [`--net=${namespace}`, 'ip', '-json', 'address']).then(parse),
    run('ip', ['-json', 'link', 'show', 'type', 'veth']).then(parse),
  ]);
  for (const { addr_info: addresses = [], link_index: peer } of inside) {
    const name = outside.find(({ ifindex, master }) => master && ifindex === peer)?.ifname ?? '';
    if (/^[\w.-]+$/.test(name))
      for (const { local } of addresses) if (local) ports.set(local, name);
  }
  return ports;
}

/** See `LocalRouting`. A rule cannot accept what another table drops. */
export async function allowForwarding(): Promise<boolean> {
  if (readFileSync('/proc/sys/net/ipv4/ip_forward', 'utf8').trim() === '0') return false;
  const programs = hasLegacyTable() ? ['iptables', 'iptables-legacy'] : ['iptables'];
  let hasDockerException = false;
  for (const program of programs) {
    // Without iptables, the chains of nftables below are all there is.
    const listing = await run(program, ['--wait', '-S']).catch(() => '');
    if (await addDockerException(program, listing)) hasDockerException ||= program === 'iptables';
    else if (/^(-P FORWARD|-A FORWARD -j) (DROP|REJECT)/m.test(listing)) return false;
  }
  const { nftables } = listingSchema.parse(parseJson(await run('nft', ['-j', 'list', 'chains'])));
  for (const { chain } of nftables) {
    if (chain?.hook !== 'forward' || chain.family === 'ip6') continue;
    const { family, name, table } = chain;
    if (hasDockerException && `${family} ${table}` === 'ip filter') continue;
    const listing = await run('nft', ['-j', 'list', 'table', family, table]);
    // The container backends put their exceptions first in the table of iptables.
    const isPrepared = table.startsWith('tendril-') || `${family} ${table}` === 'ip filter';
    if (mayDrop(listing, name, isPrepared)) return false;
  }
  return true;
}

/**
 * Whether a chain may refuse the connections to used services: by its policy, or by a rule in it or
 * in a chain that it jumps to. `listing` is the output of `nft -j list table`. If the table
 * `isPrepared` for containers, only rules without a condition count.
 */
export function mayDrop(listing: string, base: string, isPrepared: boolean): boolean {
  const { nftables } = listingSchema.parse(parseJson(listing));
  // An earlier jump or refusal may take the packets before they reach the exception for DNAT.
  let hasOnlyAccepted = true;
  const chains = new Set([base]);
  for (const name of chains)
    for (const { expr } of nftables.flatMap(({ rule }) => (rule?.chain === name ? rule : []))) {
      const statements = expr.filter((one) => !('counter' in one || 'log' in one));
      if (statements.some(({ match }) => excludesContainers(match))) continue;
      if (hasOnlyAccepted && isEqual(statements, ACCEPT_DNAT)) return false;
      hasOnlyAccepted &&= statements.every((one) => 'match' in one || 'accept' in one);
      // Verdicts may be nested in maps.
      const text = JSON.stringify(isPrepared ? statements.slice(0, 1) : statements);
      if (/\{"(drop|reject)":/.test(text)) return true;
      for (const [, target = ''] of isPrepared ? [] : text.matchAll(/"target":"([^"]+)"/g))
        chains.add(target);
    }
  return nftables.some(({ chain }) => chain?.name === base && chain.policy === 'drop');
}

/** Whether no packet between containers meets the condition. If in doubt, one may. */
function excludesContainers(match: unknown): boolean {
  const { left, op, right } = matchSchema.safeParse(match).data ?? {};
  if (op !== '==' && op !== 'in') return false;
  if (isEqual(left, { ct: { key: 'state' } })) return right === 'invalid';
  const subject = JSON.stringify(left);
  if (subject.includes('"protocol":"ip6"')) return true;
  if (!/^\{"meta":\{"key":"[io]if(name)?"/.test(subject) || typeof right !== 'string') return false;
  const start = right.replace(/\*$/, '');
  const mayMatch = (prefix: string) => start.startsWith(prefix) || prefix.startsWith(start);
  return !start.startsWith('@') && !CONTAINER_DEVICES.some(mayMatch);
}

/**
 * Docker drops packets between its networks, and no other table can accept them. It moves its own
 * rules to the top of FORWARD, so the exception has to be in the chain that it leaves to others.
 * Resolves to false if that chain is not in use.
 */
async function addDockerException(program: string, listing: string): Promise<boolean> {
  // While Docker's rules are missing, a rule in this chain would keep the operator's rules from
  // being restored with them (ADR 0041).
  const isUsed = ['-A FORWARD -j DOCKER-USER\n', ' -j DOCKER\n'].every((rule) =>
    listing.includes(rule),
  );
  for (const rule of isUsed ? EXCEPTIONS : [])
    if (!listing.includes(`-A ${rule}\n`)) await run(program, ['--wait', '-I', ...rule.split(' ')]);
  return isUsed;
}

function hasLegacyTable(): boolean {
  try {
    return readFileSync('/proc/net/ip_tables_names', 'utf8').includes('filter');
  } catch {
    return false;
  }
}
