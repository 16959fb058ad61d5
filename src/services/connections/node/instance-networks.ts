/**
 * Lets instances connect to the services that they use, and closes their ports to others (ADR
 * 0040). An instance gets one address per used service, which `ServiceProxy` serves on one port.
 * With firewall rules, every port of the address leads to that listener, for this instance only,
 * and the service's name resolves to the address. While the service has ready instances on this
 * node, the rules lead straight to them instead (ADR 0040).
 *
 * The address encodes the port, so it belongs to one instance on the machine.
 *
 *  - connections/routes-survive-restart: After a restart, the rules in the kernel stay as they are
 *    until the running instances have been adopted.
 *  - connections/withdraw-before-stop: An instance leaves the rules before it gets its stop signal.
 */

import * as z from 'zod/mini';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf, namespaceOfId, relativeName } from '../../../core/base/namespaces.ts';
import { describeLack } from '../../../core/model/conditions.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ConnectionView } from '../../../core/model/messages/connections.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { hasOwnNetwork } from '../../../core/model/spec/container.ts';
import { joinedNetworksOf } from '../../../core/model/spec/container-networks.ts';
import type { PlainSpec, PortProtocol, RuntimeName } from '../../../core/model/spec/service.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type {
  Client,
  ClosedPort,
  ContainerClient,
  InstanceRules,
  NetworkRules,
  SourceFilter,
} from '../../../ports/network-rules.ts';
import { NO_ADDRESS } from '../../../ports/network-rules.ts';
import type { InstanceNetwork } from '../../../ports/runtime.ts';
import { writeWithSpare } from '../../../ports/spare-copies.ts';
import type { Store } from '../../../ports/store.ts';
import { taskOfClient } from '../core/client-ids.ts';
import type { LocalUse } from '../core/local-targets.ts';
import { FirewallBudget } from './firewall-budget.ts';
import { FirewallProbes, type FirewallProbesComponents } from './firewall-probes.ts';
import { KernelRoutes, type KernelRoutesComponents, type RoutedUse } from './kernel-routes.ts';
import { readNetworkDocument } from './network-documents.ts';
import { type ServicePlace, ServiceProxy, type ServiceProxySupport } from './service-proxy.ts';

const DOCUMENT = 'network-rules.json';
/** A node with damaged assignments waits for its parent, and must maintain its rules meanwhile. */
const ADOPTION_WAIT_MS = 60_000;
const subnetsSchema = z.array(
  z.object({ subnet: z.string(), gateway: z.string(), address: z.optional(z.string()) }),
);
const rulesSchema = z.object({
  sourceFilter: z.optional(z.object({ bridges: z.array(z.string()), subnets: subnetsSchema })),
  client: z.union([
    z.object({ uid: z.nullable(z.int()) }),
    z.object({
      address: z.nullable(z.string()),
      gateway: z.optional(z.string()),
      startsIn: z.optional(z.string()),
      subnets: z.optional(subnetsSchema),
      devices: z.optional(z.array(z.string())),
    }),
  ]),
  closed: z.array(
    z.object({
      port: z.int(),
      containerPort: z.optional(z.int()),
      protocol: z.enum(['tcp', 'udp']),
      reach: z.enum(['node', 'services']),
    }),
  ),
});
/** The stored firewall rules, keyed by instance. */
const storedSchema = z.record(z.string(), rulesSchema);

export interface InstanceNetworksComponents
  extends ServiceProxySupport,
    FirewallProbesComponents,
    KernelRoutesComponents {
  readonly clock: Clock;
  /** Returns a port for a listener, which no instance has. */
  readonly pickPort: () => Promise<number>;
  readonly logger: Logger;
  readonly rules: NetworkRules;
  readonly store: Store;
  /** See `Runtime`. Null if the runtime's instances use the host network. */
  readonly hostAddress: (runtime: RuntimeName) => Promise<string | null>;
  /** Whether guards/earlier-use-continues lets the instance run with open ports. */
  readonly mayStayOpen: (instance: Assignment) => boolean;
  /** Called after rules that another program had removed or changed have been restored. */
  readonly onRestored: () => void;
}

export interface OpenedNetwork {
  readonly network?: InstanceNetwork | undefined;
}

export class InstanceNetworks {
  readonly #components: InstanceNetworksComponents;
  readonly #services: ServiceProxy;
  readonly #instances = new Map<string, Omit<InstanceRules, 'services'>>();
  /** Why ports are reachable at the own addresses of running containers, by instance. */
  readonly #openPorts = new Map<string, string>();
  readonly #budget = new FirewallBudget();
  readonly #queue = new SerialQueue();
  /** The next write of the rules, which has not begun yet. */
  #next: Promise<void> | null = null;
  readonly #probes: FirewallProbes;
  readonly #routes: KernelRoutes;
  /** Aborts when the routes of the adopted instances are known. */
  readonly #adoption = new AbortController();
  #isFollowing = false;
  #canRoute = false;
  /** Whether the kernel may have routes that this process has not written, or has lost some. */
  #hasUnknownRoutes = false;
  /** The routes of the latest write, as JSON. */
  #writtenRoutes = '[]';
  #hasWarned = false;
  #isClosed = false;

  constructor(components: InstanceNetworksComponents) {
    this.#components = components;
    this.#services = new ServiceProxy({ ...components, onReopened: () => void this.#renewRules() });
    this.#routes = new KernelRoutes(components, () => this.#updateRoutes());
    this.#probes = new FirewallProbes(components, {
      exist: () => this.#instances.size > 0,
      repair: () => this.#repair(),
    });
  }

  async restore(): Promise<void> {
    await this.#services.restore();
    const stored = await readNetworkDocument(this.#components, DOCUMENT, storedSchema);
    for (const [id, rules] of Object.entries(stored ?? {})) {
      this.#instances.set(id, rules);
      const subnets = 'uid' in rules.client ? [] : (rules.client.subnets ?? []);
      this.#budget.adopt(id, {
        closedPorts: rules.closed.length,
        networks: subnets.filter(({ subnet }) => !subnet.includes(':')).length,
        uses: this.#services.listenersOf(id).size,
      });
    }
    const { clock } = this.#components;
    const { routing } = this.#components.rules;
    if (this.#services.clients.length > 0 && routing && (await routing.hasEarlierRules())) {
      // connections/routes-survive-restart
      this.#hasUnknownRoutes = true;
      this.#canRoute = await routing.isSupported();
      void this.#queue.run(() => sleep(clock, ADOPTION_WAIT_MS, this.#adoption.signal));
      void this.#renewRules();
    } else await this.#renewRules(); // after a reboot there are none
    // Look up the containers in the background, because the engine may be slow or unavailable.
    for (const id of this.#instances.keys())
      if (taskOfClient(id) === undefined)
        this.#findContainer(id, this.#components.containerClient).catch(() => undefined);
  }

  /** Call this once the agent knows which instances have survived the restart. */
  adopt(): void {
    this.#isFollowing = true;
    const uses = this.#services.clients.flatMap((id) => this.#usesOf(id));
    void this.#locateTargets(uses).then(() => {
      this.#adoption.abort();
      this.#updateRoutes();
    });
  }

  /** Call this after each input of the agent. It writes the rules only if a route has changed. */
  followInstances(): void {
    const isNeeded = this.#services.clients.length > 0 || this.#routes.hasTargets;
    if (this.#isFollowing && isNeeded && this.#routes.observe()) this.#updateRoutes();
  }

  /**
   * Call this when the agent has decided to stop the instance (connections/withdraw-before-stop).
   * Returns undefined if there is nothing to wait for.
   */
  withdraw(id: string): Promise<void> | undefined {
    this.followInstances();
    return this.#hasUnknownRoutes || this.#routes.isTarget(id) ? this.#queue.settled() : undefined;
  }

  /** Whether the firewall closes this host port for the instance, which may not be running. */
  hasClosed(id: string, protocol: PortProtocol, port: number): boolean {
    const { closed = [] } = this.#instances.get(id) ?? {};
    return closed.some((one) => one.protocol === protocol && one.port === port);
  }

  /** The warning for a node on which a container runs with ports that could not be closed. */
  describeOpenPorts(): string | undefined {
    return this.#openPorts.values().next().value;
  }

  /** Whether the listener for a used service has this port, or is waiting to get it back. */
  hasListenerOn(port: number): boolean {
    return this.#services.clients.some((id) =>
      [...this.#services.listenersOf(id).values()].some(({ place }) => place.port === port),
    );
  }

  /** See `KernelRoutes`. */
  views(ofProxy: readonly ConnectionView[]): Promise<readonly ConnectionView[]> {
    return this.#routes.views(ofProxy);
  }

  #updateRoutes(): void {
    if (this.#isClosed || !this.#canRoute) return;
    void this.#routes.locate(this.#services.clients.flatMap((id) => this.#usesOf(id)));
    if (routesText(this.#planUses()) !== this.#writtenRoutes) void this.#renewRules();
  }

  /** Waits until the next write can include the routes of these uses. */
  async #locateTargets(uses: readonly LocalUse[]): Promise<void> {
    const { routing } = this.#components.rules;
    if (uses.length === 0 || !routing || !(await routing.isSupported())) return;
    this.#canRoute = true;
    this.#routes.observe();
    this.#updateRoutes();
    await this.#routes.waitForLocations(uses);
  }

  /** Completes `restore` for tasks, which have their own runtimes. Returns the tasks' ids. */
  restoreTasks(findClient: (task: string) => Promise<ContainerClient | null>): string[] {
    return [...new Set([...this.#instances.keys(), ...this.#services.clients])].flatMap((id) => {
      const task = taskOfClient(id);
      if (task !== undefined)
        this.#findContainer(id, () => findClient(task)).catch(() => undefined);
      return task ?? [];
    });
  }

  /**
   * Brings a container's rules up to date with its actual state. It may have exited, or this
   * program may have exited before setting its rules.
   */
  async #findContainer(
    id: string,
    findClient: (id: string) => Promise<ContainerClient | null>,
  ): Promise<void> {
    const rules = this.#instances.get(id);
    if (!rules || 'uid' in rules.client) return;
    const client = await findClient(id);
    if (this.#isClosed || this.#instances.get(id) !== rules) return;
    const { address, startsIn, subnets } = rules.client;
    if (client !== null || startsIn || (subnets && address === null))
      await this.#admit(id, client ?? { address: null }, rules.closed, true);
    // Some engines give a running container no address.
    else if (address !== null) this.exited(id);
  }

  /**
   * Removes an exited container's address from the rules. The engine may reuse the address for
   * another container, which must not inherit the closed ports or the access to services.
   */
  exited(id: string): void {
    this.#openPorts.delete(id);
    const rules = this.#instances.get(id);
    if (!rules || 'uid' in rules.client || rules.client.address === NO_ADDRESS) return;
    this.#instances.set(id, { ...rules, client: { address: NO_ADDRESS } });
    void this.#renewRules();
  }

  /**
   * Sets the instance's firewall rules. If its ports remain reachable at the container's own
   * address, it rejects unless `mayStayOpen`.
   */
  async #admit(
    id: string,
    client: Client,
    closed: readonly ClosedPort[],
    mayStayOpen: boolean,
  ): Promise<void> {
    const sourceFilter = this.#instances.get(id)?.sourceFilter;
    const inside = closed.flatMap(({ containerPort }) => containerPort ?? []);
    const isRunningContainer =
      'address' in client && client.address !== null && client.address !== NO_ADDRESS;
    const { routing } = this.#components.rules;
    const needsDevices = isRunningContainer && routing && this.#services.listenersOf(id).size > 0;
    let admitted = client;
    if (isRunningContainer && (inside.length > 0 || needsDevices)) {
      // Keep the start-up rules in place until the container has rules in its own network
      // namespace.
      const before = this.#instances.get(id)?.client;
      const earlier = before && 'address' in before ? before : undefined;
      // A container that has survived a restart keeps its routes meanwhile.
      const kept = earlier?.address === client.address ? earlier.devices : undefined;
      const starting = earlier?.isStarting
        ? earlier
        : { ...client, startsIn: earlier?.startsIn, devices: kept };
      const meanwhile = { client: starting, closed, sourceFilter };
      this.#instances.set(id, meanwhile);
      const finding = needsDevices ? routing.findDevices(client).catch(() => kept) : undefined;
      const closing = inside.length > 0 ? this.#components.rules.closeInside(client, closed) : null;
      const problem = await (mayStayOpen
        ? closing?.catch((error: Error) => error.message)
        : closing);
      const devices = await finding;
      if (this.#instances.get(id) !== meanwhile) return; // it has exited
      if (problem) {
        if (!mayStayOpen) throw refuseOpenPorts(problem);
        this.#openPorts.set(id, `the node ${describeLack({ guard: 'ports', remedy: problem })}`);
      }
      if (devices) admitted = { ...client, devices };
    }
    this.#instances.set(id, { client: admitted, closed, sourceFilter });
    await Promise.all([this.#save(), this.#writeRules()]);
  }

  /** See `StartRequest`. */
  async filterSources(id: string, sourceFilter: SourceFilter): Promise<boolean> {
    if (!(await this.#components.rules.canFilterSources?.(sourceFilter))) return false;
    const rules = this.#instances.get(id) ?? { client: { address: NO_ADDRESS }, closed: [] };
    this.#instances.set(id, { ...rules, sourceFilter });
    await Promise.all([this.#save(), this.#writeRules()]);
    return true;
  }

  /** Call this when the container engine may have written rules, or may miss them. */
  checkEngineRules(): void {
    this.#probes.wakeDockerProbe();
  }

  async #repair(): Promise<void> {
    const { logger, onRestored, rules } = this.#components;
    const isIntact = this.#instances.size === 0 || (await this.#queue.run(() => rules.isIntact()));
    if (this.#isClosed) return;
    if (!isIntact) {
      this.#hasUnknownRoutes = true;
      await this.#writeRules();
      logger.warn({}, 'the firewall rules were missing or changed, and have been restored');
      onRestored();
    }
    this.#followDevices();
    await this.#routes.checkPaths();
  }

  /** The rules drop a container's packets once they come from another bridge port. */
  #followDevices(): void {
    const { containerClient, rules } = this.#components;
    for (const [id, { client }] of this.#instances) {
      if ('uid' in client || taskOfClient(id) !== undefined) continue;
      if (client.devices?.some((device) => !rules.routing?.hasDevice(device)))
        this.#findContainer(id, containerClient).catch(() => undefined);
    }
  }

  async #renewRules(): Promise<void> {
    const { logger } = this.#components;
    if (this.#instances.size > 0)
      await this.#writeRules().catch((error: unknown) => {
        if (this.#isClosed) return;
        logger.warn(
          { problem: String(error) },
          'instances may be unable to reach the services they use',
        );
        this.#probes.wake();
      });
  }

  /** Sets up the network of an instance that is starting. */
  async open(
    assignment: Assignment,
    hostPorts: Readonly<Record<string, number>>,
  ): Promise<OpenedNetwork> {
    const { id, spec } = assignment;
    if (hasOwnNetwork(spec)) this.checkEngineRules();
    const closed = closedPortsOf(spec, hostPorts);
    if (spec.uses.length === 0 && closed.length === 0) return {};
    const networks = joinedNetworksOf(spec).length;
    this.#budget.reserve(id, { closedPorts: closed.length, networks, uses: spec.uses.length });
    const problem = await this.#components.rules.findObstacle();
    const mayStayOpen = closed.length === 0 || this.#components.mayStayOpen(assignment);
    if (problem !== null && !mayStayOpen) throw refuseOpenPorts(problem);
    if (problem === null && spec.uses.some(({ allPorts }) => allPorts))
      await this.#requireKeptPorts();
    await this.#services.open(assignment, () => this.#choosePlace(spec, problem === null));
    if (problem !== null) {
      if (spec.uses.length > 0) this.#warnOfNames(problem);
      return {};
    }
    // A program often keeps its first connections, so they must not end up in the proxy.
    await this.#locateTargets(this.#usesOf(id));
    const places = this.#services.placesOf(id);
    const hosts = spec.uses.flatMap(({ names, service }) =>
      [...hostNamesOf(service, namespaceOfId(id)), ...names].map(
        (name) => [name, places.get(service)?.address ?? ''] as const,
      ),
    );
    const network: InstanceNetwork = {
      hosts: Object.fromEntries(hosts),
      admit: (client) => this.#admit(id, client, closed, mayStayOpen),
    };
    return { network };
  }

  /**
   * Returns the environment variables that locate the used services: `DB_HOST`, `DB_PORT` and
   * `DB_ADDRESS` for the service `db`, or `DB_SHOP_HOST` and so on for `db.shop`.
   */
  variablesOf(id: string): Readonly<Record<string, string>> {
    const places = [...this.#services.placesOf(id)];
    return Object.fromEntries(
      places.flatMap(([service, { address, port }]) => {
        const name = relativeName(service, namespaceOfId(id)).toUpperCase().replace(/[-.]/g, '_');
        return [
          [`${name}_HOST`, address],
          [`${name}_PORT`, String(port)],
          [`${name}_ADDRESS`, `${address}:${port}`],
        ];
      }),
    );
  }

  /** Removes the instance's network setup. The caller must retry if this fails. */
  async remove(id: string): Promise<void> {
    this.#openPorts.delete(id);
    const rules = this.#instances.get(id);
    if (rules) {
      this.#instances.delete(id);
      try {
        await this.#save();
        await this.#writeRules();
      } catch (error) {
        this.#instances.set(id, rules);
        throw error;
      }
    }
    await this.#services.forget(id);
    this.#routes.forget(id);
    this.#budget.release(id);
  }

  close(): void {
    this.#isClosed = true;
    this.#probes.close();
    this.#adoption.abort();
    this.#routes.close();
    this.#services.close();
  }

  /** The rules of all instances are written together, so one unsupported rule would break all. */
  async #requireKeptPorts(): Promise<void> {
    const problem = await this.#components.rules.findKeptPortObstacle?.();
    if (problem)
      throw new CodedError(
        'node_unsuitable',
        `its firewall does not support allPorts in spec.uses (${problem}); upgrade nftables`,
      );
  }

  #warnOfNames(problem: string): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const message =
      'used services cannot be resolved by name; instances must read their addresses from the environment';
    this.#components.logger.warn({ problem }, message);
  }

  async #choosePlace(spec: PlainSpec, hasRules: boolean): Promise<ServicePlace> {
    const { hostAddress, pickPort } = this.#components;
    const port = await pickPort();
    const end = `${port >> 8}.${port & 255}`;
    const host = hasOwnNetwork(spec) ? await hostAddress(spec.runtime) : null;
    if (host !== null) return { address: hasRules ? `198.18.${end}` : host, host, port };
    const address = `127.77.${end}`;
    return { address, host: address, port };
  }

  /** Writes the rules of all instances. Requests that arrive in the meantime share one write. */
  #writeRules(): Promise<void> {
    this.#next ??= this.#queue.run(async () => {
      this.#next = null;
      // A node that stops during the adoption leaves the earlier routes in place.
      if (this.#isClosed && this.#hasUnknownRoutes)
        throw new CodedError('unavailable', 'the node is shutting down');
      this.#probes.updateWatch();
      const uses = this.#planUses();
      const isBlind = this.#hasUnknownRoutes && this.#canRoute;
      this.#writtenRoutes = routesText(uses);
      this.#routes.noteTargets(uses);
      await this.#components.rules.replace(
        [...this.#instances].map(([id, rules]) => {
          return {
            ...rules,
            services: uses.flatMap((use) => (use.client === id ? use.rules : [])),
          };
        }),
      );
      this.#hasUnknownRoutes = false;
      await this.#routes.moveFlows(uses, isBlind);
    });
    return this.#next;
  }

  #usesOf(client: string) {
    return [...this.#services.listenersOf(client)].map(([service, { isOpen, place }]) => {
      // A place that was stored without its use stays on the proxy, which reads the spec.
      const { choose = 'round-robin', keepsPort, port, portName } = place;
      const defaultNumber = keepsPort ? port : undefined;
      return { client, service, choose, portName, defaultNumber, isOpen, place };
    });
  }

  #planUses(): RoutedUse[] {
    const targets = new Map<string, number>();
    // The proxy serves the uses that exceed their namespace's share of the rules.
    const plan = (use: LocalUse, client: Client) => {
      const namespace = namespaceOfId(use.client);
      const before = targets.get(namespace) ?? 0;
      if (before > limits.namespaceKernelTargets) return { routes: [] };
      const planned = this.#routes.plan(use, client);
      const after = (planned.routes ?? []).reduce((sum, one) => sum + one.targets.length, before);
      targets.set(namespace, after);
      return after > limits.namespaceKernelTargets ? { routes: [] } : planned;
    };
    return [...this.#instances].flatMap(([id, { client }]) =>
      this.#usesOf(id).flatMap(({ isOpen, place: { address, host, keepsPort, port }, ...use }) => {
        const rules = { address, keepsPort, listener: { host, port } };
        // No rule may send the instance to another program that has taken the listener's port.
        if (!this.#canRoute) return isOpen ? { ...use, rules } : [];
        const routed = { ...rules, ...plan(use, client), isListenerTaken: !isOpen };
        return { ...use, rules: routed };
      }),
    );
  }

  async #save(): Promise<void> {
    const text = JSON.stringify(Object.fromEntries(this.#instances));
    await writeWithSpare(this.#components.store, DOCUMENT, new TextEncoder().encode(text));
  }
}

/** guards/lack-is-unsuitable */
function refuseOpenPorts(remedy: string): CodedError {
  return new CodedError('node_unsuitable', `it ${describeLack({ guard: 'ports', remedy })}`);
}

function routesText(uses: readonly RoutedUse[]): string {
  return JSON.stringify(uses.filter(({ rules }) => rules.routes));
}

function closedPortsOf(spec: PlainSpec, hostPorts: Readonly<Record<string, number>>): ClosedPort[] {
  const ports = spec.ports.map(({ containerPort, name, protocol, reach = 'network' }) => {
    const port = must(hostPorts[name], `a port for ${name}`);
    return { port, protocol, reach, inside: containerPort ?? port };
  });
  return ports.flatMap(({ inside, port, protocol, reach }) => {
    if (reach === 'network') return [];
    const isOpened = ports.some(
      (other) =>
        other.reach === 'network' && other.inside === inside && other.protocol === protocol,
    );
    const containerPort = hasOwnNetwork(spec) && !isOpened ? inside : undefined;
    return { port, containerPort, protocol, reach };
  });
}

/**
 * Lists the host names that resolve to the service. For example, within the namespace `shop`,
 * `db.shop` is also reachable as `db`.
 */
function hostNamesOf(service: string, namespace: string): string[] {
  const relative = relativeName(service, namespace);
  return namespaceOf(service) === namespace ? [...new Set([relative, service])] : [relative];
}
