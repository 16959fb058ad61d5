/**
 * Runs one dnsmasq for each combination of networks and DNS servers that containers have. It knows
 * the names in those networks, and forwards other queries from this machine's network namespace.
 *
 *  - oci/names-outlast-tendril: The name servers keep running when this program exits.
 *  - oci/names-need-no-uplink: Address queries for a running container are never forwarded.
 */
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOfId } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { readNameServers } from '../../../io/name-servers.ts';
import { replaceFileSync } from '../../../io/replace-file.ts';
import { run } from '../../shared/networks/network-programs.ts';
import { isLoopbackServer } from './name-files.ts';
import { type AttachedMember, hashOf, mainLinkOf, readOrEmpty } from './network-records.ts';
import { defaultResolverOf, RESOLVER_PORT, resolverAddressOf } from './network-ruleset.ts';

/** An upgrade leaves running name servers alone, so new options wait for their next start. */
const OPTIONS = [
  ...['--conf-file=/dev/null', '--no-hosts', '--no-resolv', '--bind-interfaces'],
  ...['--cache-size=0', '--local-ttl=1', '--user=nobody'],
  // dnsmasq adds a query to an identical forwarded one before it checks for a local domain.
  // Offline, an AAAA query from before a container's start would therefore block all later ones.
  // With the filter, the hosts file decides first. These networks have no IPv6 anyway.
  '--filter-AAAA',
  `--port=${RESOLVER_PORT}`,
];

/** A short name still needs its address and three lines. */
const NAME_COST_MIN = 16;

/** The error of each name server that could not be updated, by its address. */
export type ResolverFailures = ReadonlyMap<string, unknown>;

/** Returns the address of the member's name server. `isTaken` tells which addresses are in use. */
export function chooseResolver(
  member: AttachedMember,
  others: readonly AttachedMember[],
  isTaken: (address: string) => boolean,
): string | undefined {
  const [first, second] = member.links;
  if (!first) return undefined;
  if (!second && member.dns.servers.length === 0) return defaultResolverOf(first.bridge);
  const settings = settingsOf(member);
  const peer = others.find((one) => settingsOf(one) === settings);
  if (peer) return peer.resolver;
  for (let attempt = 0; ; attempt += 1) {
    const address = resolverAddressOf(hashOf(settings, attempt));
    if (!isTaken(address)) return address;
  }
}

/**
 * Throws `node_unsuitable` if the member would give its namespace too many name servers or names.
 * Each name server has its own copy of the names in its networks, in memory that no quota counts.
 */
export function requireRoomForNames(
  member: AttachedMember,
  others: readonly AttachedMember[],
): void {
  const namespace = namespaceOfId(member.id);
  const own = [member, ...others].filter(
    ({ id, resolver }) => resolver && namespaceOfId(id) === namespace,
  );
  const lengths = new Map<string, number>();
  for (const { bridge, names } of own.flatMap(({ links }) => links))
    for (const name of names)
      lengths.set(
        bridge.device,
        (lengths.get(bridge.device) ?? 0) + Math.max(name.length, NAME_COST_MIN),
      );
  const resolvers = new Map(own.map(({ links, resolver }) => [resolver, links]));
  const length = [...resolvers.values()]
    .flat()
    .reduce((sum, { bridge }) => sum + (lengths.get(bridge.device) ?? 0), 0);
  if (resolvers.size > limits.namespaceNetworks || length > limits.namespaceNamesLength)
    throw new CodedError(
      'node_unsuitable',
      `namespace ${namespace} would have too many DNS names or name servers there; use fewer aliases, and fewer combinations of networks and dns`,
    );
}

function settingsOf({ dns, links }: AttachedMember): string {
  return JSON.stringify([dns.servers, links.map(({ bridge }) => bridge.device)]);
}

/** Starts the name servers that are not running, and reloads those whose data has changed. */
export async function updateResolvers(
  home: string,
  members: readonly AttachedMember[],
): Promise<ResolverFailures> {
  const failures = new Map<string, unknown>();
  for (const [address, client] of new Map(members.map((one) => [one.resolver, one]))) {
    if (address === undefined) continue;
    await updateResolver(home, address, filesOf(client, members)).catch((error: unknown) =>
      failures.set(address, error),
    );
  }
  return failures;
}

async function updateResolver(
  home: string,
  address: string,
  texts: Readonly<Record<string, string>>,
): Promise<void> {
  const folder = join(home, address);
  // After its start, dnsmasq reads its files without privileges.
  if (mkdirSync(folder, { recursive: true }))
    for (const path of [folder, home, dirname(home)]) chmodSync(path, 0o711);
  const changed = Object.entries(texts).filter(
    ([name, text]) => readOrEmpty(join(folder, name)) !== text,
  );
  for (const [name, text] of changed) replaceFileSync(join(folder, name), text, { mode: 0o644 });
  if (signalResolver(folder, changed.length > 0 ? 'SIGHUP' : 0)) return;
  const files = [`--addn-hosts=${folder}/hosts`, `--servers-file=${folder}/servers`];
  const own = [`--listen-address=${address}`, `--pid-file=${folder}/pid`];
  await run('dnsmasq', [...OPTIONS, ...files, ...own]);
}

export function stopUnusedResolvers(home: string, members: readonly AttachedMember[]): void {
  for (const address of existsSync(home) ? readdirSync(home).filter(isIP) : []) {
    if (members.some(({ resolver }) => resolver === address)) continue;
    signalResolver(join(home, address), 'SIGKILL');
    rmSync(join(home, address), { recursive: true });
  }
}

/** Returns false if the name server is not running. */
function signalResolver(folder: string, signal: NodeJS.Signals | 0): boolean {
  const pid = Number(readOrEmpty(`${folder}/pid`));
  const isRunning = readOrEmpty(`/proc/${pid}/cmdline`).includes(`--pid-file=${folder}/pid`);
  return isRunning && process.kill(pid, signal);
}

function filesOf(client: AttachedMember, members: readonly AttachedMember[]) {
  const all = members.flatMap(({ links }) => links);
  /** A name that exists in several networks has the addresses of the first. */
  const networkOfName = new Map<string, string>();
  const hosts: string[] = [];
  for (const { device } of client.links.map(({ bridge }) => bridge))
    for (const { address, names } of all.filter(({ bridge }) => bridge.device === device))
      for (const name of names.filter((one) => (networkOfName.get(one) ?? device) === device)) {
        networkOfName.set(name, device);
        hosts.push(`${address} ${name}`);
      }
  // No query for a known name is forwarded, or one for another type would wait for the uplink.
  // The names below it are, because a service may be called `app` or `dev`.
  const local = [...networkOfName.keys()].flatMap((name) => [`/${name}/`, `/*.${name}/#`]);
  // Servers such as MySQL look up the name of each client, which is often the gateway.
  for (const { bridge } of client.links)
    local.push(`/${bridge.gateway.split('.').reverse().join('.')}.in-addr.arpa/`);
  const servers = [...upstreamsOf(client), ...local].map((server) => `server=${server}`);
  return { hosts: `${hosts.join('\n')}\n`, servers: `${servers.join('\n')}\n` };
}

function upstreamsOf(client: AttachedMember): string[] {
  const bridge = mainLinkOf(client)?.bridge;
  if (!bridge || bridge.isInternal) return [];
  if (client.dns.servers.length === 0) return readNameServers().filter(isIP);
  const reachable = client.dns.servers.filter((one) => isIP(one) === 4 && !isLoopbackServer(one));
  return reachable.map((server) => `${server}@${bridge.gateway}`);
}
