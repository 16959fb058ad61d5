/**
 * Holds the bridges and attached containers of a node, and keeps the kernel, the name servers and
 * the stored records in line with them, whatever other programs do.
 *
 *  - oci/no-shared-by-collision: A hash only suggests the name of a bridge and the address of a
 *    name server. Networks whose hashes collide share neither (ADR 0037).
 */

import { randomUUID } from 'node:crypto';
import { closeSync, existsSync, openSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as yieldToEvents } from 'node:timers/promises';
import { MachineLoop, type ProbeHandle } from '../../../async/machine-loop.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { isAddress, subnetContains, subnetsOverlap } from '../../../core/base/subnets.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { NetworkSpec } from '../../../core/model/spec/container-networks.ts';
import { readNameServers } from '../../../io/name-servers.ts';
import type { Clock } from '../../../ports/clock.ts';
import { silentLogger } from '../../../ports/logger.ts';
import {
  readDeviceRoutes,
  readLinkAddresses,
  readNodeRoutes,
} from '../../shared/networks/node-routes.ts';
import { ServerAddresses } from '../../shared/networks/server-addresses.ts';
import { bridgeNameOf, listObstacles, planBridge } from './bridge-plans.ts';
import { readFixedSubnets } from './fixed-subnets.ts';
import { createBridge, deleteInterface, interfaceIndex, plugIn, unplug } from './interfaces.ts';
import { namespacePath, reopenNamespaces } from './namespaces.ts';
import { NetworkFirewall } from './network-firewall.ts';
import {
  type AttachedMember,
  type BridgeRecord,
  preferredDeviceOf,
  readRecords,
  writeRecords,
} from './network-records.ts';
import { BRIDGE_PREFIX, defaultResolverOf } from './network-ruleset.ts';
import { type ResolverFailures, stopUnusedResolvers, updateResolvers } from './resolvers.ts';

const HOME = '/run/tendril-networks';
/** A check spawns no program unless something has changed. */
const CHECK_MS = 2_000;
/** Unused bridges and name servers stay for a while, because a restart needs them again. */
const CHECKS_PER_CLEANUP = 30;

export interface NodeNetworksComponents {
  readonly clock: Clock;
  readonly loop?: MachineLoop | undefined;
  /** The hosts through which the node reaches its orchestrators, which networks must not cover. */
  readonly listServers?: (() => readonly string[]) | undefined;
  readonly onCheck: () => void;
}

export interface LiveMember {
  readonly record: AttachedMember;
  readonly namespace: number | undefined;
  /** Each releases a published port. */
  readonly releases: (() => void)[];
}

export class NodeNetworks {
  readonly #components: NodeNetworksComponents;
  readonly #node: string;
  readonly #folder: string;
  /** Has a folder for each instance, and outlasts a boot. */
  readonly #directory: string;
  readonly #firewall: NetworkFirewall;
  readonly #servers: ServerAddresses;
  readonly #bridges = new Map<string, BridgeRecord>();
  readonly #members = new Map<string, LiveMember>();
  readonly #plans = new SerialQueue();
  readonly #writes = new SerialQueue();
  /** The next write, which has not begun yet. */
  #nextWrite: Promise<void> | null = null;
  #isSaved = true;
  /** False until the first write, and again once the last bridge has been removed. */
  #isInUse = false;
  #resolverFailures: ResolverFailures = new Map();
  readonly #probe: ProbeHandle;
  #checks = 0;
  #isClosed = false;

  /** Adopts what an earlier run of this program has set up, as far as it still exists. */
  constructor(components: NodeNetworksComponents, node: string, directory: string) {
    this.#directory = directory;
    this.#components = components;
    this.#node = node;
    this.#folder = join(HOME, node);
    this.#firewall = new NetworkFirewall(node);
    this.#servers = new ServerAddresses(components.listServers ?? (() => []));
    const { bridges, members } = readRecords(this.#folder);
    const namespaces = reopenNamespaces(new Set(members.flatMap(({ inode }) => inode ?? [])));
    for (const record of members) {
      const fd = namespaces.get(record.inode ?? 0);
      // The kernel reuses an inode, but only after it has deleted the namespace's interfaces.
      const exists = fd !== undefined && record.links.every(({ veth }) => interfaceIndex(veth));
      const namespace = exists ? openSync(namespacePath(fd), 'r') : undefined;
      if (exists || record.inode === undefined) this.add({ record, namespace, releases: [] });
      else for (const link of record.links) unplug(link);
    }
    for (const fd of namespaces.values()) closeSync(fd);
    for (const bridge of bridges)
      if (interfaceIndex(bridge.device) || this.#usersOf(bridge).length > 0)
        this.#bridges.set(bridge.device, bridge);
    const { clock, loop = new MachineLoop({ clock, logger: silentLogger }) } = components;
    this.#probe = loop.add({
      subject: 'the networks of containers',
      everyMs: CHECK_MS,
      isNeeded: () => this.#isInUse,
      run: () => this.#check(),
    });
  }

  get bridges(): BridgeRecord[] {
    return [...this.#bridges.values()];
  }

  get members(): AttachedMember[] {
    return [...this.#members.values()].map(({ record }) => record);
  }

  find(id: string): LiveMember | undefined {
    return this.#members.get(id);
  }

  add(member: LiveMember): void {
    this.#members.set(member.record.id, member);
    this.#isSaved = false;
  }

  /** Returns false if there is no such member. */
  remove(id: string): boolean {
    const member = this.#members.get(id);
    if (!member) return false;
    for (const link of member.record.links) unplug(link);
    this.#members.delete(id);
    this.#isSaved = false;
    releaseMember(member);
    return true;
  }

  /** Rejects if a subnet is held by anything but a network that the same update may replace. */
  async checkSubnets(scope: string, networks: readonly NetworkSpec[]): Promise<void> {
    for (const network of networks.filter(({ subnets }) => subnets?.length))
      await this.#plans.run(async () => {
        const device = bridgeNameOf(this.#node, scope, network);
        if (!this.#findBridge(scope, network)) await this.#plan({ device, scope }, network);
      });
  }

  /** Creates the missing bridges. None is removed before `use` has returned. */
  withBridges<Result>(
    scope: string,
    networks: readonly NetworkSpec[],
    use: (bridges: readonly BridgeRecord[]) => Result,
  ): Promise<Result> {
    return this.#plans.run(async () => {
      await yieldToEvents(); // `use` blocks, and hundreds of starts may be waiting
      // Chosen subnets come first, so that they are not assigned to the other networks.
      for (const network of networks)
        if (network.subnets?.length) await this.#provide(scope, network);
      const bridges: BridgeRecord[] = [];
      for (const network of networks) bridges.push(await this.#provide(scope, network));
      if (this.#isClosed) throw new CodedError('runtime_failed', 'the node is stopping');
      return use(bridges);
    });
  }

  /** Applies all changes so far. Calls that arrive during a write share the next one. */
  write(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    this.#nextWrite ??= this.#writes.run(() => {
      this.#nextWrite = null;
      return this.#writeNow();
    });
    return this.#nextWrite;
  }

  /** Also considers the other nodes on this machine, which have the same loopback addresses. */
  isResolverTaken(address: string): boolean {
    const others = existsSync(HOME) ? readdirSync(HOME).filter((one) => one !== this.#node) : [];
    return (
      this.bridges.some((bridge) => defaultResolverOf(bridge) === address) ||
      this.members.some(({ resolver }) => resolver === address) ||
      others.some((node) => existsSync(join(HOME, node, address)))
    );
  }

  /** Throws if the last write could not start the member's own name server. */
  requireResolver({ resolver = '' }: AttachedMember): void {
    if (this.#resolverFailures.has(resolver)) throw this.#resolverFailures.get(resolver);
  }

  /** A node without containers leaves nothing behind. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#probe.remove();
    await this.#removeUnused().catch(() => undefined); // the next run tries again
    for (const member of this.#members.values()) releaseMember(member);
    this.#members.clear();
  }

  async #writeNow(): Promise<void> {
    const { bridges, members } = this;
    const isEmpty = bridges.length + members.length === 0;
    this.#isInUse = !isEmpty || existsSync(this.#folder);
    if (!this.#isInUse) return;
    if (!this.#isSaved) writeRecords(this.#folder, { bridges, members });
    this.#isSaved = true;
    const steps = [
      this.#firewall.write({ bridges, members }),
      updateResolvers(this.#folder, members),
    ] as const;
    await Promise.allSettled(steps);
    [, this.#resolverFailures] = await Promise.all(steps);
  }

  #findBridge(scope: string, network: NetworkSpec): BridgeRecord | undefined {
    const device = bridgeNameOf(this.#node, scope, network);
    return this.bridges.find(
      (one) =>
        preferredDeviceOf(one) === device &&
        one.name === network.name &&
        (one.name === '' || one.scope === scope),
    );
  }

  async #provide(scope: string, network: NetworkSpec): Promise<BridgeRecord> {
    const known = this.#findBridge(scope, network);
    if (known) return known;
    const own = this.bridges.filter((one) => one.scope === scope);
    if (network.name && own.length >= limits.namespaceNetworks)
      throw new CodedError(
        'node_unsuitable',
        `the namespace already has ${own.length} networks there; let services share networks`,
      );
    const preferredDevice = bridgeNameOf(this.#node, scope, network);
    let device = preferredDevice;
    // Equal names have equal addresses, so this also skips the names of the other bridges.
    while (this.isResolverTaken(defaultResolverOf({ device })))
      device = bridgeNameOf(randomUUID(), scope, network);
    const contested: string[] = [];
    for (;;) {
      deleteInterface(device);
      const planned = await this.#plan({ device: preferredDevice, scope }, network, contested);
      const bridge = device === preferredDevice ? planned : { ...planned, device, preferredDevice };
      for (const old of this.bridges.filter(({ subnet }) => subnetsOverlap(subnet, bridge.subnet)))
        this.#removeReplaced(old, network);
      createBridge(bridge);
      // Another node on this machine may have chosen the same subnet at the same time.
      const others = (await readDeviceRoutes()).filter(
        (route) => route.device !== device && route.device.startsWith(BRIDGE_PREFIX),
      );
      if (!others.some(({ address }) => subnetContains(bridge.subnet, address))) {
        this.#bridges.set(device, bridge);
        this.#isSaved = false;
        return bridge;
      }
      contested.push(bridge.subnet);
    }
  }

  async #plan(
    place: Pick<BridgeRecord, 'device' | 'scope'>,
    network: NetworkSpec,
    contested: readonly string[] = [],
  ): Promise<BridgeRecord> {
    const servers = await this.#servers.list();
    // The machine's name server may be a container with a fixed address.
    if (!network.subnets?.length) servers.push(...readNameServers());
    const replaceable = (network.subnets?.length ? this.bridges : []).filter(
      (one) => one.scope === place.scope || (one.name && this.#usersOf(one).length === 0),
    );
    const routes = (await readNodeRoutes()).filter(
      (route) => !replaceable.some(({ subnet }) => subnetContains(subnet, route)),
    );
    const [chosen, fixed] = [network.subnets?.[0], readFixedSubnets(this.#directory)];
    if (chosen && fixed.has(place.device)) {
      const own = (await readLinkAddresses()).filter(
        (address) => !replaceable.some(({ gateway }) => gateway === address),
      );
      const resolvers = readNameServers().filter((address) =>
        routes.some((route) => subnetContains(route, address)),
      );
      const obstacles = listObstacles(chosen, routes, [...servers, ...own, ...resolvers]);
      return planBridge(place, network, [...obstacles, ...contested]);
    }
    if (!chosen) routes.push(...fixed.values());
    return planBridge(place, network, [...routes, ...servers.filter(isAddress), ...contested]);
  }

  #removeReplaced(old: BridgeRecord, { name }: NetworkSpec): void {
    const users = this.#usersOf(old).map(({ id }) => id);
    const holder = old.name === name ? 'another definition of it' : `network ${old.name}`;
    if (users.length > 0)
      throw new CodedError(
        'runtime_failed',
        `the subnet of network ${name} overlaps ${holder}, which is in use by ${users.join(', ')}; update all of its services together, or choose another subnet`,
      );
    this.#removeBridge(old);
  }

  #removeBridge({ device }: BridgeRecord): void {
    deleteInterface(device);
    this.#bridges.delete(device);
    this.#isSaved = false;
  }

  #usersOf({ device }: BridgeRecord): AttachedMember[] {
    return this.members.filter(({ links }) => links.some(({ bridge }) => bridge.device === device));
  }

  #removeUnused(): Promise<void> {
    const remove = async () => {
      // The listeners for used services are on the gateway of the default bridge.
      const keepsDefault = !this.#isClosed || this.#members.size > 0;
      for (const bridge of this.bridges)
        if (this.#usersOf(bridge).length === 0 && (bridge.name || !keepsDefault))
          this.#removeBridge(bridge);
      stopUnusedResolvers(this.#folder, this.members);
      await this.#writeNow();
      this.#isInUse = this.#bridges.size + this.#members.size > 0;
      if (!this.#isInUse) rmSync(this.#folder, { recursive: true, force: true });
    };
    return this.#plans.run(() => this.#writes.run(remove));
  }

  async #check(): Promise<void> {
    try {
      await this.#writes.run(() => this.#firewall.inspect());
    } finally {
      await this.write();
    }
    if (this.#isClosed) return;
    for (const bridge of this.bridges.filter(({ device }) => !interfaceIndex(device))) {
      createBridge(bridge);
      for (const link of this.members.flatMap(({ links }) => links))
        if (link.bridge.device === bridge.device) plugIn(link);
    }
    this.#components.onCheck();
    if (++this.#checks % CHECKS_PER_CLEANUP !== 0) return;
    this.#firewall.distrust(); // changes of legacy iptables are not announced
    await this.#removeUnused();
  }
}

function releaseMember({ namespace, releases }: LiveMember): void {
  for (const release of releases.splice(0)) release();
  if (namespace !== undefined) closeSync(namespace);
}
