/** The contents of a container's /etc/hosts and /etc/resolv.conf. */
import { closeSync, constants, ftruncateSync, openSync, readSync, writeSync } from 'node:fs';
import type { ContainerSpec } from '../../shared/containers/container-settings.ts';
import { type AttachedMember, mainLinkOf, readOrEmpty } from './network-records.ts';
import { EMBEDDED_RESOLVER, ROUTED_RESOLVER } from './network-ruleset.ts';

const LOOPBACK_HOSTS = `127.0.0.1\tlocalhost
::1\tlocalhost ip6-localhost ip6-loopback
fe00::0\tip6-localnet
ff00::0\tip6-mcastprefix
ff02::1\tip6-allnodes
ff02::2\tip6-allrouters
`;

/** `others` are pairs of a name and an address. */
export function hostsTextOf(
  { hostname, links }: AttachedMember,
  { domainname, hostNetwork }: ContainerSpec,
  others: readonly (readonly [string, string])[],
): string {
  const own = domainname ? `${hostname}.${domainname} ${hostname}` : hostname;
  const entries = [...others, ...links.map(({ address }) => [own, address])];
  const start = hostNetwork ? `${readOrEmpty('/etc/hosts').trimEnd()}\n` : LOOPBACK_HOSTS;
  return start + entries.map(([name, address]) => `${address}\t${name}\n`).join('');
}

/** `ofMachine` is this machine's resolv.conf. */
export function resolverTextOf(member: AttachedMember, ofMachine: string): string {
  const rows = ofMachine.split('\n').map((line) => line.trim().split(/\s+/));
  const orInherited = (own: readonly string[], ...keys: string[]) =>
    own.length > 0 ? own : rows.flatMap(([key = '', ...rest]) => (keys.includes(key) ? rest : []));
  const { dns } = member;
  const bridge = mainLinkOf(member)?.bridge;
  // A server on the container's own loopback gets the queries that the first one refuses.
  const servers = bridge
    ? [bridge.name ? EMBEDDED_RESOLVER : ROUTED_RESOLVER, ...dns.servers.filter(isLoopbackServer)]
    : orInherited(dns.servers, 'nameserver');
  const search = new Set(orInherited(dns.search, 'search', 'domain').filter((one) => one !== '.'));
  let options = orInherited(dns.options, 'options');
  // The name of a service is tried before the search domains, which need the uplink.
  if (bridge?.name && !dns.options.some((one) => one.startsWith('ndots:')))
    options = [...options.filter((one) => !one.startsWith('ndots:')), 'ndots:0'];
  return [
    ...servers.map((server) => `nameserver ${server}\n`),
    search.size > 0 ? `search ${[...search].join(' ')}\n` : '',
    options.length > 0 ? `options ${options.join(' ')}\n` : '',
  ].join('');
}

export function isLoopbackServer(address: string): boolean {
  return address.startsWith('127.') || address === '0.0.0.0' || address === '::1';
}

/** The container can write to the file, so it may be of any size, or leased to block an open. */
export function replaceIfUnchanged(path: string, given: string, wanted: string): void {
  let file: number;
  try {
    file = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  } catch {
    return;
  }
  try {
    const bytes = Buffer.alloc(Buffer.byteLength(given) + 1);
    if (bytes.toString('utf8', 0, readSync(file, bytes)) === given)
      ftruncateSync(file, writeSync(file, wanted, 0));
  } finally {
    closeSync(file);
  }
}
