/** Finds the bridge ports of containers, and lets them reach each other across networks. */
import { readFileSync } from 'node:fs';
import * as z from 'zod/mini';
import { parseJson } from '../../core/base/parse-json.ts';
import type { ContainerClient } from '../../ports/network-rules.ts';
import { run } from '../shared/networks/network-programs.ts';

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
  hook: z.optional(z.string()),
  policy: z.optional(z.string()),
});
const chainsSchema = z.object({ nftables: z.array(z.object({ chain: z.optional(chainSchema) })) });
/** Matches both directions of the connections that were dialled to a used service. */
const EXCEPTION = 'DOCKER-USER -m conntrack --ctstate DNAT --ctorigdst 198.18.0.0/16 -j ACCEPT';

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
  const { nftables } = chainsSchema.parse(parseJson(await run('nft', ['-j', 'list', 'chains'])));
  return !nftables.some(({ chain }) => {
    if (chain?.hook !== 'forward' || chain.policy !== 'drop' || chain.family === 'ip6')
      return false;
    return !(hasDockerException && `${chain.family} ${chain.table}` === 'ip filter');
  });
}

/**
 * Docker drops packets between its networks, and no other table can accept them. It moves its own
 * rules to the top of FORWARD, so the exception has to be in the chain that it leaves to others.
 * Resolves to false if that chain is not in use.
 */
async function addDockerException(program: string, listing: string): Promise<boolean> {
  // While Docker's rules are missing, a rule in this chain would keep the operator's rules from
  // being restored with them (ADR 0055).
  const isUsed = ['-A FORWARD -j DOCKER-USER\n', ' -j DOCKER\n'].every((rule) =>
    listing.includes(rule),
  );
  if (isUsed && !listing.includes(`-A ${EXCEPTION}\n`))
    await run(program, ['--wait', '-I', ...EXCEPTION.split(' ')]);
  return isUsed;
}

function hasLegacyTable(): boolean {
  try {
    return readFileSync('/proc/net/ip_tables_names', 'utf8').includes('filter');
  } catch {
    return false;
  }
}
