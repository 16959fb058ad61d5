/**
 * Creates the networks of this node's containers on first use, and removes them after their last
 * user (ADR 0022). The engine's labels are the only record, so nothing is lost in a power cut.
 *
 *  - docker/no-shadowed-routes: A bridge network is never created with a subnet that overlaps a
 *    route of the node, or that contains the address of its orchestrator or its proxy.
 *  - docker/update-keeps-network: An update does not remove a network that its new instances use.
 *    Docker does not create a network atomically, so a power cut can leave its subnet blocked.
 */
import { isIP } from 'node:net';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { firstAddressOf } from '../../../core/base/networks.ts';
import { isSubnet, subnetContains, subnetsOverlap } from '../../../core/base/subnets.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  isOnlyOnInternalNetworks,
  joinedNetworksOf,
  type NetworkSpec,
} from '../../../core/model/spec/container-networks.ts';
import type { ContainerClient, SharedSubnet } from '../../../ports/network-rules.ts';
import type { StartRequest } from '../../../ports/runtime.ts';
import { type NetworkMember, scopeOf } from '../../shared/networks/network-members.ts';
import { readDeviceRoutes, readNodeRoutes } from '../../shared/networks/node-routes.ts';
import { ServerAddresses } from '../../shared/networks/server-addresses.ts';
import { type NetworkAttachment, NODE_LABEL, SERVICE_LABEL } from '../container-config.ts';
import { runs } from '../container-exit.ts';
import { clientOf } from '../container-ports.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import type { InspectedContainer, ListedContainer } from '../engine/engine-schemas.ts';
import { type EngineNetwork, EngineNetworks, subnetsOf } from './engine-networks.ts';
import {
  endpointConfig,
  engineNameOf,
  NETWORK_NAME_LABEL,
  NETWORKS_LABEL,
  networkConfig,
  SCOPE_LABEL,
} from './network-config.ts';

type NetworkStep = 'staging' | 'starting';

export class ContainerNetworks {
  readonly #engine: EngineApi;
  readonly #networks: EngineNetworks;
  readonly #node: string;
  /** A task joins the network of the services if it exists, but never creates or removes it. */
  readonly #owners: readonly string[];
  readonly #servers: ServerAddresses;
  /** Creations and removals run one at a time, so that each sees the result of the previous one. */
  readonly #queue = new SerialQueue();
  /** The networks of instances that are being staged or started, and may have no container yet. */
  readonly #claims = new Map<string, readonly string[]>();
  /**
   * The networks of the instance that each service has staged last. The runtime is not told when a
   * staged instance is dropped, so these give way if another network cannot be created.
   */
  readonly #staged = new Map<string, { readonly id: string; readonly names: readonly string[] }>();
  /** False if the node is known to have no networks, which saves the engine calls of `prune`. */
  #mayHaveNetworks = true;

  /** `listServers` returns the hosts through which the node reaches its orchestrators. */
  constructor(
    engine: EngineApi,
    { node, servicesNode }: { node: string; servicesNode?: string | undefined },
    listServers: () => readonly string[] = () => [],
  ) {
    this.#servers = new ServerAddresses(listServers);
    this.#engine = engine;
    this.#networks = new EngineNetworks(engine);
    this.#node = node;
    this.#owners = servicesNode ? [servicesNode, node] : [node];
  }

  /**
   * Rejects as `attach` would, by creating the networks, and keeps them until `release`
   * (docker/update-keeps-network). Skips those whose subnets are held by a network that the same
   * update may be replacing.
   */
  async stage(user: NetworkMember): Promise<void> {
    const { id, service, spec } = user.assignment;
    if (joinedNetworksOf(spec).length === 0) return;
    try {
      await this.#queue.run(() => this.#provide(user, 'staging'));
      this.#staged.set(`${scopeOf(user)} ${service}`, { id, names: this.#claims.get(id) ?? [] });
    } finally {
      this.#claims.delete(id);
      await this.prune();
    }
  }

  /**
   * Creates the instance's networks, and keeps them until `release`. Returns undefined if the spec
   * joins none.
   */
  async attach(request: StartRequest): Promise<NetworkAttachment | undefined> {
    const { spec } = request.assignment;
    const wanted = joinedNetworksOf(spec);
    if (wanted.length === 0) return undefined;
    const all = await this.#queue.run(() => this.#provide(request, 'starting'));
    const joined = wanted.map((one) => {
      const network = this.#find(all, scopeOf(request), one);
      if (network) return { network, endpoint: endpointConfig(request, one) };
      throw new CodedError('runtime_failed', `another program has removed network ${one.name}`);
    });
    await this.#warnOfOtherDefinitions(request, all);
    if (spec.ports.length > 0 && isOnlyOnInternalNetworks(spec))
      request.onWarning?.('only its networks can reach its ports, because all are internal');
    const names = joined.map(({ network }) => network.Name);
    return {
      mode: names[0] ?? '',
      networks: joined.map(({ endpoint, network: { Id, Name } }) => ({
        id: Id,
        name: Name,
        endpoint,
      })),
      labels: { [NETWORKS_LABEL]: names.join() },
      subnets: joined.flatMap(({ network }) => sharedSubnetsOf(network)),
    };
  }

  /**
   * Connects a created container to its remaining networks. Engines before API 1.44 accept only one
   * network at creation. Rejects if the container has a network that was not requested
   * (docker/inspect-before-start).
   */
  async connect(containerId: string, { networks }: NetworkAttachment): Promise<void> {
    if (networks.length === 0) return;
    const container = await this.#engine.inspectContainer(containerId);
    if (container === null) return;
    const present = Object.keys(container.NetworkSettings?.Networks ?? {});
    const extra = present.find((one) => !networks.some(({ name }) => name === one));
    if (extra !== undefined)
      throw new CodedError(
        'runtime_failed',
        `the container is on network ${extra}, which its spec does not list; disconnect it on the node`,
      );
    for (const { endpoint, name } of networks)
      if (!present.includes(name)) await this.#networks.connect(name, containerId, endpoint);
  }

  /** Call this when the start has ended, after which the container keeps its networks. */
  release(id: string): void {
    this.#claims.delete(id);
    for (const [service, staged] of this.#staged)
      if (staged.id === id) this.#staged.delete(service);
  }

  /** Removes the networks without users. Never rejects: the next call tries again. */
  async prune(): Promise<void> {
    if (this.#mayHaveNetworks)
      await this.#queue.run(() => this.#removeUnused()).catch(() => undefined);
  }

  async #removeUnused({ keepsStaged = true } = {}): Promise<void> {
    const own = (await this.#networks.list()).filter((one) => this.#isOwn(one));
    const containers = own.length === 0 ? [] : await this.#listContainers();
    const isStaged = ({ Name }: EngineNetwork) =>
      keepsStaged && [...this.#staged.values()].some(({ names }) => names.includes(Name));
    let kept = 0;
    for (const network of own) {
      const isNeeded = isStaged(network) || this.#isUsed(network, containers);
      if (isNeeded || !(await this.#networks.remove(network))) kept += 1;
    }
    this.#mayHaveNetworks = kept > 0;
  }

  /** Returns the firewall identity of a container, or null if it has no address. */
  async clientOf(container: InspectedContainer | null): Promise<ContainerClient | null> {
    const client = clientOf(container);
    if (client === null || !container?.Config.Labels?.[NETWORKS_LABEL]) return client;
    const endpoints = container.NetworkSettings?.Networks ?? {};
    const subnets = (await this.#networks.list()).flatMap((network) => {
      const { GlobalIPv6Address = '', IPAddress = '' } = endpoints[network.Name] ?? {};
      return sharedSubnetsOf(network).flatMap(({ gateway, subnet }) => {
        const address = [IPAddress, GlobalIPv6Address].find((one) => subnetContains(subnet, one));
        return address === undefined ? [] : { address, gateway, subnet };
      });
    });
    const first = subnets.find(({ address }) => isIP(address) === 4);
    const address = first?.address ?? client.address;
    return { address, gateway: first?.gateway, pid: client.pid, subnets };
  }

  /** Like `createMissing`, but takes the subnets of networks that were only staged if it must. */
  async #provide(user: NetworkMember, step: NetworkStep): Promise<readonly EngineNetwork[]> {
    try {
      return await this.#createMissing(user, step);
    } catch (error) {
      const isUnsuitable = error instanceof CodedError && error.code === 'node_unsuitable';
      if (!isUnsuitable || this.#staged.size === 0) throw error;
      await this.#removeUnused({ keepsStaged: false });
      return await this.#createMissing(user, step);
    }
  }

  /** Returns all networks of the engine. */
  async #createMissing(user: NetworkMember, step: NetworkStep): Promise<readonly EngineNetwork[]> {
    const scope = scopeOf(user);
    const wanted = joinedNetworksOf(user.assignment.spec);
    const names = wanted.map((network) => engineNameOf(this.#node, scope, network));
    this.#claims.set(user.assignment.id, names);
    let all = await this.#networks.list();
    const absent = wanted.find((one) => one.external && !this.#find(all, scope, one));
    if (absent)
      throw new CodedError(
        'node_unsuitable',
        `the external network ${absent.name} does not exist; create it on the node with docker network create`,
      );
    // Chosen subnets come first, so that the engine does not assign them to the other networks.
    const missing = wanted
      .filter((one) => !this.#find(all, scope, one))
      .sort((a, b) => (b.subnets?.length ?? 0) - (a.subnets?.length ?? 0));
    const servers = missing.length > 0 ? await this.#servers.listUnrouted() : [];
    for (const network of missing) {
      const replaced = await this.#checkSubnets(scope, network, all, servers);
      if (replaced.length > 0 && step === 'staging') continue;
      for (const old of replaced) await this.#removeReplaced(old, network);
      this.#mayHaveNetworks = true;
      await this.#networks.create(network, networkConfig(this.#node, scope, network), servers);
      all = await this.#networks.list();
    }
    return all;
  }

  /**
   * Returns the networks of the same scope that hold the subnets of `network`. Rejects if anything
   * else holds them (docker/no-shadowed-routes).
   */
  async #checkSubnets(
    scope: string,
    { driver = 'bridge', name, subnets = [] }: NetworkSpec,
    all: readonly EngineNetwork[],
    servers: readonly string[],
  ): Promise<EngineNetwork[]> {
    if (subnets.length === 0) return [];
    const overlapping = (other: string) =>
      subnets.find(({ subnet }) => subnetsOverlap(subnet, other))?.subnet;
    const refuseOverlap = (others: readonly string[], holder: string) => {
      const other = others.find(overlapping);
      if (other === undefined) return;
      const problem = `the subnet ${overlapping(other)} of network ${name} overlaps ${other}`;
      throw new CodedError('node_unsuitable', `${problem}, ${holder}; choose another subnet`);
    };
    const ofScope = all.filter((one) => this.#isInScope(one, scope));
    const foreign = all.filter((one) => !ofScope.includes(one));
    refuseOverlap(foreign.flatMap(subnetsOf), 'which another network on the node has');
    // Other drivers, such as macvlan, add no route, and are meant to have the subnet of the LAN.
    const routes = driver === 'bridge' ? await readNodeRoutes() : [];
    if (driver === 'bridge')
      refuseOverlap(servers, 'through which the node reaches its orchestrator');
    const stale = (driver === 'bridge' ? await readDeviceRoutes() : []).find(
      ({ address, device }) =>
        /^br-[0-9a-f]{12}$/.test(device) &&
        subnets.some(({ subnet }) => subnetContains(subnet, address)) &&
        !all.some(({ Id }) => Id.startsWith(device.slice('br-'.length))),
    );
    if (stale)
      throw new CodedError(
        'node_unsuitable',
        `the subnet of network ${name} is held by ${stale.device}, a bridge without a network, as Docker leaves it after a crash; choose another subnet, or reset Docker's networks`,
      );
    const bridges = ofScope.filter(({ Driver }) => Driver === 'bridge').flatMap(subnetsOf);
    refuseOverlap(
      routes.filter((route) => !bridges.some((subnet) => subnetContains(subnet, route))),
      'to which the node has a route',
    );
    return ofScope.filter((one) => subnetsOf(one).some(overlapping));
  }

  /** Stopped containers do not keep the network, because their next start replaces them. */
  async #removeReplaced(old: EngineNetwork, { name }: NetworkSpec): Promise<void> {
    const running = (await this.#listContainers()).filter(({ State }) => runs(State));
    if (!this.#isUsed(old, running) && (await this.#networks.remove(old))) return;
    const oldName = old.Labels?.[NETWORK_NAME_LABEL];
    const holder = oldName === name ? 'another definition of it' : `network ${oldName}`;
    const users = servicesOn(old, running).join(', ') || 'another container';
    throw new CodedError(
      'runtime_failed',
      `the subnet of network ${name} overlaps ${holder}, which is in use by ${users}; update all of its services together, or choose another subnet`,
    );
  }

  async #warnOfOtherDefinitions(
    request: StartRequest,
    all: readonly EngineNetwork[],
  ): Promise<void> {
    const { service, spec } = request.assignment;
    const scope = scopeOf(request);
    for (const wanted of joinedNetworksOf(spec).filter(({ external }) => !external)) {
      const others = all
        .filter((one) => this.#isInScope(one, scope) && one !== this.#find(all, scope, wanted))
        .filter(({ Labels }) => Labels?.[NETWORK_NAME_LABEL] === wanted.name);
      const containers = others.length === 0 ? [] : await this.#listContainers();
      const running = containers.filter(({ State }) => runs(State));
      const users = others.flatMap((one) => servicesOn(one, running));
      const [other] = users.filter((one) => one !== service);
      if (other !== undefined)
        request.onWarning?.(
          `at its start, ${other} had another definition of network ${wanted.name}; services share a network only if they define it in the same way`,
        );
    }
  }

  /** Finds the engine's network for an entry of a spec (docker/separate-networks). */
  #find(all: readonly EngineNetwork[], scope: string, wanted: NetworkSpec) {
    return this.#owners.flatMap((owner) => {
      const name = engineNameOf(owner, scope, wanted);
      const node = wanted.external ? undefined : owner;
      return all.filter(({ Labels, Name }) => Name === name && Labels?.[NODE_LABEL] === node);
    })[0];
  }

  #isOwn({ Labels }: EngineNetwork): boolean {
    return Labels?.[NODE_LABEL] === this.#node;
  }

  #isInScope(network: EngineNetwork, scope: string): boolean {
    return this.#isOwn(network) && network.Labels?.[SCOPE_LABEL] === scope;
  }

  #isUsed(network: EngineNetwork, containers: readonly ListedContainer[]): boolean {
    const isClaimed = [...this.#claims.values()].some((names) => names.includes(network.Name));
    return isClaimed || servicesOn(network, containers).length > 0;
  }

  #listContainers(): Promise<readonly ListedContainer[]> {
    return this.#engine.listContainers(`${NODE_LABEL}=${this.#node}`);
  }
}

function servicesOn({ Name }: EngineNetwork, containers: readonly ListedContainer[]): string[] {
  const members = containers.filter(({ Labels }) =>
    Labels?.[NETWORKS_LABEL]?.split(',').includes(Name),
  );
  return [...new Set(members.map(({ Labels }) => Labels?.[SERVICE_LABEL] ?? ''))];
}

/** Only a bridge has any: the other members of a macvlan network are the machines of the LAN. */
function sharedSubnetsOf({ Driver, IPAM }: EngineNetwork): SharedSubnet[] {
  if (Driver !== 'bridge') return [];
  return (IPAM.Config ?? []).flatMap(({ Gateway, Subnet: subnet }) => {
    // Some versions of Docker omit the gateway, or append the prefix length to an IPv6 one.
    const gateway = Gateway.replace(/\/\d+$/, '') || (firstAddressOf(subnet) ?? '');
    return isSubnet(subnet) && isIP(gateway) !== 0 ? { subnet, gateway } : [];
  });
}
