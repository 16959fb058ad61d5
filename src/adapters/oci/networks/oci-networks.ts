/**
 * Gives each daemonless container its network namespace, addresses, names and ports (ADR 0037).
 *
 *  - oci/rules-before-program: A container's firewall rules are set before its program starts.
 */
import { randomBytes } from 'node:crypto';
import { fstatSync, linkSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { assert, must } from '../../../core/base/assert.ts';
import { fullName, namespaceOf } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { endpointOf } from '../../../core/model/messages/messages.ts';
import { hasOwnNetwork } from '../../../core/model/spec/container.ts';
import {
  isOnlyOnInternalNetworks,
  joinedNetworksOf,
  type NetworkSpec,
} from '../../../core/model/spec/container-networks.ts';
import { replaceOrOverwriteSync } from '../../../io/replace-file.ts';
import { systemCode } from '../../../io/system-code.ts';
import { type ContainerClient, NO_ADDRESS } from '../../../ports/network-rules.ts';
import type { StageRequest, StartRequest } from '../../../ports/runtime.ts';
import {
  type ContainerSpec,
  publishedPortsOf,
  wantsSourceFilter,
  withoutForwarding,
} from '../../shared/containers/container-settings.ts';
import {
  aliasesOf,
  hostAddressesOf,
  levelOfUser,
  scopeOf,
} from '../../shared/networks/network-members.ts';
import { run } from '../../shared/networks/network-programs.ts';
import { chooseAddress, DEFAULT_NETWORK } from './bridge-plans.ts';
import { writeFixedSubnets } from './fixed-subnets.ts';
import { connectNamespace } from './interfaces.ts';
import { hostsTextOf, replaceIfUnchanged, resolverTextOf } from './name-files.ts';
import { createNamespace, inNamespace, namespacePath, setParameter } from './namespaces.ts';
import type { AttachedNetwork, NetworkProvider } from './network-provider.ts';
import {
  type AttachedMember,
  type BridgeRecord,
  type MemberLink,
  mainLinkOf,
  type PortBinding,
  readOrEmpty,
} from './network-records.ts';
import { ANY_ADDRESS, EMBEDDED_RESOLVER_RULES } from './network-ruleset.ts';
import { type LiveMember, NodeNetworks, type NodeNetworksComponents } from './node-networks.ts';
import { holdPort } from './port-holders.ts';
import { chooseResolver, requireRoomForNames } from './resolvers.ts';

export interface OciNetworksInit {
  /** Unique on this machine, and stable across restarts. */
  readonly node: string;
  /** For the files that containers mount. They can write to them, so it should not be in memory. */
  readonly directory: string;
}

export class OciNetworks implements NetworkProvider {
  readonly #networks: NodeNetworks;
  readonly #directory: string;
  /** The service that has last had each address. */
  readonly #lastUsers = new Map<string, string>();
  #resolverOfMachine = readOrEmpty('/etc/resolv.conf');

  constructor(components: Omit<NodeNetworksComponents, 'onCheck'>, init: OciNetworksInit) {
    const onCheck = () => this.#followMachine();
    this.#networks = new NodeNetworks({ ...components, onCheck }, init.node, init.directory);
    this.#directory = init.directory;
  }

  async restore(runningIds: readonly string[], isOwn = (_id: string) => true): Promise<void> {
    for (const { id, links, ports, service } of this.#networks.members) {
      for (const { address } of links) this.#lastUsers.set(address, service);
      if (!isOwn(id)) continue;
      if (!runningIds.includes(id)) this.#networks.remove(id);
      for (const port of runningIds.includes(id) ? ports : []) {
        const release = await holdPort(port).catch(() => undefined);
        if (release) this.#networks.find(id)?.releases.push(release);
      }
    }
    await this.#networks.write().catch(() => undefined); // the next check tries again
  }

  async stage(request: StageRequest): Promise<void> {
    await this.#networks.checkSubnets(scopeOf(request), joinedNetworksOf(request.assignment.spec));
  }

  async attach(request: StartRequest, hostname: string): Promise<AttachedNetwork> {
    const { id, service, spec } = request.assignment;
    assert(spec.runtime === 'container', `a ${spec.runtime} given to the container runtime`);
    const record: AttachedMember = {
      id,
      service: request.note === undefined ? `${service}.${levelOfUser(request)}` : '',
      hostname,
      links: [],
      ports: bindingsOf(request, spec),
      dns: {
        servers: spec.dns ?? [],
        search: spec.dnsSearch ?? [],
        options: spec.dnsOptions ?? [],
      },
    };
    const endpoints = publishedPortsOf(request).map((port) =>
      endpointOf(port, { address: port.hostAddress ?? request.address, port: port.host }),
    );
    const releases: LiveMember['releases'] = [];
    try {
      this.#networks.remove(id);
      for (const port of record.ports) releases.push(await holdPort(port));
      const member =
        spec.networkOf === undefined
          ? await this.#create(request, spec, { record, releases })
          : this.#share(request, spec.networkOf, record);
      const isFiltered = await this.#setRules(request, spec, member);
      const namespace =
        member.namespace === undefined ? undefined : namespacePath(member.namespace);
      const own = { namespace, hostname: member.record.hostname, endpoints, isFiltered };
      return { ...own, ...this.#filesOf(id) };
    } catch (error) {
      for (const release of releases.splice(0)) release();
      await this.detach(id);
      await request.network?.admit({ address: NO_ADDRESS }).catch(() => undefined);
      throw networkFailure(error);
    }
  }

  async detach(id: string): Promise<void> {
    // The container is unplugged by now, and the next check repeats a failed write.
    if (this.#networks.remove(id)) await this.#networks.write().catch(() => undefined);
  }

  removeFiles(id: string): void {
    rmSync(join(this.#directory, id), { recursive: true, force: true });
  }

  listOrphans(): readonly string[] {
    const { members } = this.#networks;
    return members.flatMap(({ id, inode, owner }) => {
      const owners = owner ? members.filter(({ service }) => service === owner) : [];
      return owners.length > 0 && owners.every((one) => one.inode !== inode) ? id : [];
    });
  }

  async hostAddress(): Promise<string> {
    try {
      const bridge = await this.#networks.withBridges('', [DEFAULT_NETWORK], ([one]) => one);
      await this.#networks.write();
      return must(bridge, 'the default bridge').gateway;
    } catch (error) {
      throw networkFailure(error);
    }
  }

  async networkClient(id: string): Promise<ContainerClient | null> {
    const member = this.#networks.find(id);
    return member ? clientOfMember(member) : null;
  }

  close(): Promise<void> {
    return this.#networks.close();
  }

  async #create(
    request: StartRequest,
    spec: ContainerSpec,
    { record, releases }: Omit<LiveMember, 'namespace'>,
  ): Promise<LiveMember> {
    const hosts: [string, string][] = [];
    for (const { address, name } of spec.extraHosts ?? [])
      hosts.push([name, address === 'host-gateway' ? await this.hostAddress() : address]);
    hosts.push(...Object.entries(request.network?.hosts ?? {}));
    const wanted = joinedNetworksOf(spec);
    if (wanted.length === 0 && !spec.hostNetwork && !spec.noNetwork) wanted.push(DEFAULT_NETWORK);
    return await this.#networks.withBridges(scopeOf(request), wanted, (bridges) => {
      record.links = wanted.map((network, at) =>
        this.#planLink(request, record, network, must(bridges[at], 'a bridge for each network')),
      );
      record.resolver = chooseResolver(record, this.#networks.members, (address) =>
        this.#networks.isResolverTaken(address),
      );
      requireRoomForNames(record, this.#networks.members);
      const namespace = spec.hostNetwork ? undefined : createNamespace();
      const member = { record, namespace, releases };
      this.#networks.add(member);
      if (namespace !== undefined) configureNamespace(namespace, record, spec);
      const resolver = resolverTextOf(record, readOrEmpty('/etc/resolv.conf'));
      this.#writeFiles(record.id, hostsTextOf(record, spec, hosts), resolver);
      const fixed = bridges.filter((_, at) => wanted[at]?.subnets?.length);
      writeFixedSubnets(join(this.#directory, record.id), fixed);
      return member;
    });
  }

  #planLink(
    request: StartRequest,
    { hostname, service }: AttachedMember,
    network: NetworkSpec,
    bridge: BridgeRecord,
  ): MemberLink {
    const taken = new Set<string>();
    for (const member of this.#networks.members)
      for (const { address, bridge: other } of member.links) {
        if (other.device === bridge.device) taken.add(address);
        else if (
          other.name === bridge.name &&
          other.scope === bridge.scope &&
          member.service !== service
        )
          request.onWarning?.(
            `at its start, ${member.id} had another definition of network ${bridge.name}; services share a network only if they define it in the same way`,
          );
      }
    const address = chooseAddress(bridge, network, { service, taken, lastUsers: this.#lastUsers });
    this.#lastUsers.set(address, service);
    const all = network.name ? [...aliasesOf(request, network), hostname] : [];
    const names = [...new Set(all.map((name) => name.toLowerCase()))].filter(isDomainName);
    return { bridge, veth: `veth${randomBytes(5).toString('hex')}`, address, names };
  }

  /** Prefers the newest instance of the owner, which will outlast the others during an update. */
  #share(request: StartRequest, name: string, own: AttachedMember): LiveMember {
    const owner = `${fullName(name, namespaceOf(request.assignment.service))}.${levelOfUser(request)}`;
    const newest = this.#networks.members.findLast(({ service }) => service === owner);
    if (!newest)
      throw new CodedError(
        'runtime_failed',
        `service ${name}, whose network it shares, has no running container on this node`,
      );
    const fd = this.#networks.find(newest.id)?.namespace;
    if (fd === undefined)
      throw new CodedError(
        'runtime_failed',
        `service ${name} has the network of the node; replace networkOf with hostNetwork: true`,
      );
    const record = { ...own, owner, inode: newest.inode, hostname: newest.hostname };
    const member = { record, namespace: openSync(namespacePath(fd), 'r'), releases: [] };
    this.#networks.add(member);
    // The files are shared, because a VPN client writes its name server to them.
    const [from, to] = [this.#filesOf(newest.id), this.#filesOf(own.id)];
    mkdirSync(join(this.#directory, own.id), { recursive: true, mode: 0o700 });
    for (const file of Object.values(to)) rmSync(file, { force: true });
    linkSync(from.hostsFile, to.hostsFile);
    linkSync(from.resolverFile, to.resolverFile);
    return member;
  }

  /** oci/rules-before-program. Resolves to whether the source filter is in place. */
  async #setRules(
    request: StartRequest,
    spec: ContainerSpec,
    member: LiveMember,
  ): Promise<boolean> {
    const { namespace, record } = member;
    const bridges = record.links.map(({ bridge }) => bridge);
    await Promise.all([
      this.#networks.write(),
      namespace !== undefined &&
        bridges[0]?.name &&
        inNamespace(namespace, () => run('nft', ['-f', '-'], EMBEDDED_RESOLVER_RULES)),
    ]);
    this.#networks.requireResolver(record);
    const filter = {
      bridges: bridges.map(({ device }) => device),
      subnets: bridges.map(({ gateway, subnet }) => ({ gateway, subnet })),
    };
    const isFiltered = wantsSourceFilter(spec) && (await request.filterSources?.(filter));
    const client = hasOwnNetwork(spec) ? clientOfMember(member) : { uid: null };
    await request.network?.admit(client ?? { address: NO_ADDRESS });
    if (spec.ports.length > 0 && isOnlyOnInternalNetworks(spec))
      request.onWarning?.('only its networks can reach its ports, because all are internal');
    return isFiltered === true;
  }

  #filesOf(id: string) {
    const folder = join(this.#directory, id);
    return { hostsFile: join(folder, 'hosts'), resolverFile: join(folder, 'resolv.conf') };
  }

  #writeFiles(id: string, hosts: string, resolver: string): void {
    const { hostsFile, resolverFile } = this.#filesOf(id);
    mkdirSync(join(this.#directory, id), { recursive: true, mode: 0o700 });
    replaceOrOverwriteSync(hostsFile, hosts, { mode: 0o644 });
    replaceOrOverwriteSync(resolverFile, resolver, { mode: 0o644 });
  }

  /** Passes a change of the machine's resolv.conf to the containers that have not edited theirs. */
  #followMachine(): void {
    const [before, now] = [this.#resolverOfMachine, readOrEmpty('/etc/resolv.conf')];
    for (const member of before === now ? [] : this.#networks.members) {
      const { resolverFile: file } = this.#filesOf(member.id);
      const [given, wanted] = [resolverTextOf(member, before), resolverTextOf(member, now)];
      if (member.owner || given === wanted) continue;
      replaceIfUnchanged(file, given, wanted);
    }
    this.#resolverOfMachine = now;
  }
}

function configureNamespace(namespace: number, record: AttachedMember, spec: ContainerSpec): void {
  record.inode = fstatSync(namespace).ino;
  inNamespace(namespace, () => {
    setParameter('ipv4/ip_forward', withoutForwarding(spec) === spec ? 1 : 0);
    setParameter('ipv4/ip_unprivileged_port_start', 0);
    setParameter('ipv4/ping_group_range', '0 2147483647');
  });
  const { macAddress } = spec;
  connectNamespace(namespace, record.links, { macAddress, main: mainLinkOf(record) });
}

function bindingsOf(request: StartRequest, spec: ContainerSpec): PortBinding[] {
  if (spec.hostNetwork || isOnlyOnInternalNetworks(spec)) return [];
  return publishedPortsOf(request).flatMap((port) =>
    hostAddressesOf(port, ANY_ADDRESS).map((hostAddress) => ({
      protocol: port.inside.endsWith('/udp') ? 'udp' : 'tcp',
      hostAddress,
      hostPort: port.host,
      containerPort: port.container,
    })),
  );
}

function clientOfMember({ namespace, record }: LiveMember): ContainerClient | null {
  const main = mainLinkOf(record);
  if (!main || namespace === undefined) return null;
  const subnets = record.links.map(({ address, bridge: { gateway, subnet } }) => {
    return { address, gateway, subnet };
  });
  return {
    address: main.address,
    gateway: main.bridge.gateway,
    namespace: namespacePath(namespace),
    subnets: main.bridge.name ? subnets : undefined,
  };
}

function isDomainName(name: string): boolean {
  return name.split('.').every((label) => /^[\w-]{1,63}$/.test(label));
}

function networkFailure(error: unknown): CodedError {
  if (error instanceof CodedError) return error;
  const problem = `cannot set up its network: ${describeProblem(error)}`;
  const isFull = ['ENOSPC', 'EDQUOT'].includes(systemCode(error));
  return new CodedError(isFull ? 'disk_full' : 'runtime_failed', problem, [], error);
}

function describeProblem(error: unknown): string {
  const { message, path, stderr } = error as Readonly<Record<string, unknown>>;
  if (systemCode(error) === 'ENOENT' && (path === 'nft' || path === 'dnsmasq'))
    return `${path} is not installed; it is part of ${path === 'nft' ? 'nftables' : 'dnsmasq-base'}`;
  return String(stderr || message)
    .trim()
    .split('\n', 1)
    .join();
}
