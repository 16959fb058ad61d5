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
/** Matches both directions of the connections that were dialled to a used service. */
const EXCEPTION = 'DOCKER-USER -m conntrack --ctstate DNAT --ctorigdst 198.18.0.0/16 -j ACCEPT';

export function namespaceOf({ namespace, pid }: ContainerClient): string | undefined {
  return pid ? `/proc/${pid}/ns/net` : namespace;
}

/**
 * Returns this machine's end of the veth pair for each address of the container. The result is
 * empty if the machine does not forward packets.
 */
export async function findBridgePorts(container: ContainerClient): Promise<Map<string, string>> {
  const namespace = namespaceOf(container);
  const ports = new Map<string, string>();
  if (!namespace || readFileSync('/proc/sys/net/ipv4/ip_forward', 'utf8').trim() === '0')
    return ports;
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

/**
 * Docker drops packets between its networks, and no other table can accept them. It moves its own
 * rules to the top of FORWARD, so the exception has to be in the chain that it leaves to others.
 */
export async function addDockerException(): Promise<void> {
  for (const program of hasLegacyTable() ? ['iptables', 'iptables-legacy'] : ['iptables']) {
    const listing = await run(program, ['--wait', '-S']).catch(() => '');
    // While Docker's rules are missing, a rule in this chain would keep the operator's rules from
    // being restored with them (ADR 0055).
    const isUsed = ['-A FORWARD -j DOCKER-USER\n', ' -j DOCKER\n'].every((rule) =>
      listing.includes(rule),
    );
    if (isUsed && !listing.includes(`-A ${EXCEPTION}\n`))
      await run(program, ['--wait', '-I', ...EXCEPTION.split(' ')]);
  }
}

function hasLegacyTable(): boolean {
  try {
    return readFileSync('/proc/net/ip_tables_names', 'utf8').includes('filter');
  } catch {
    return false;
  }
}
