/**
 * Finds the addresses of the instances to which the kernel leads connections, and keeps the
 * kernel's connection tracking in line with them (ADR 0040).
 *
 *  - connections/flows-follow-rules: Once the rules have changed, no UDP flow and no unfinished TCP
 *    handshake stays with a destination that the rules no longer have.
 */
import { sleep } from '../../../async/sleep.ts';
import type { RunningInstance } from '../../../core/agent/contract.ts';
import { isEqual } from '../../../core/base/equal.ts';
import type { ConnectionView } from '../../../core/model/messages/connections.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { hasOwnNetwork } from '../../../core/model/spec/container.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type {
  Client,
  ContainerClient,
  Flow,
  Flows,
  LocalRoute,
  NetworkRules,
  ServiceAddress,
  TargetLocation,
} from '../../../ports/network-rules.ts';
import { findLocalTargets, type LocalUse, planRoutes } from '../core/local-targets.ts';

/** A slow engine delays the start of a client by at most this long. */
const LOCATE_WAIT_MS = 10_000;
const LOCATE_RETRY_MS = 30_000;

export interface KernelRoutesComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly rules: Pick<NetworkRules, 'routing'>;
  readonly running: () => readonly RunningInstance[];
  /** See `Runtime`. */
  readonly containerClient: (id: string) => Promise<ContainerClient | null>;
  /** See `Runtime`. */
  readonly socketOwner: (assignment: Assignment) => number | null;
  readonly loadFlows?: (() => Promise<Flows>) | undefined;
}

/** A use with the rules that serve it. */
export interface RoutedUse extends LocalUse {
  readonly rules: ServiceAddress;
}

/** `location` is undefined during the lookup, and null if only the proxy can reach the instance. */
interface Lookup {
  location?: TargetLocation | null;
  done?: Promise<void>;
}

export class KernelRoutes {
  readonly #components: KernelRoutesComponents;
  readonly #onLocated: () => void;
  /** Keyed by instance. An entry ends with the process, whose successor may be elsewhere. */
  readonly #lookups = new Map<string, Lookup>();
  /** The instances that have been in the rules, keyed by `address:port`. */
  readonly #destinations = new Map<string, string>();
  readonly #closed = new AbortController();
  #running: readonly RunningInstance[] = [];
  #written: readonly RoutedUse[] = [];
  /** Whether routed packets can reach containers. */
  #isForwarded = true;

  constructor(components: KernelRoutesComponents, onLocated: () => void) {
    this.#components = components;
    this.#onLocated = onLocated;
  }

  /** Reads the node's instances. Returns whether they have changed. */
  observe(): boolean {
    const [before, now] = [this.#running, this.#components.running()];
    if (before.length === now.length && now.every((one, at) => isSame(one, before[at])))
      return false;
    this.#running = now;
    const ids = new Set(now.map(({ assignment }) => assignment.id));
    for (const id of this.#lookups.keys()) if (!ids.has(id)) this.#lookups.delete(id);
    return true;
  }

  /** Call this when the instance has been removed. */
  forget(instance: string): void {
    for (const [key, id] of this.#destinations) if (id === instance) this.#destinations.delete(key);
  }

  /** Whether any instance has been looked up, so that its exit has to be noticed. */
  get hasTargets(): boolean {
    return this.#lookups.size > 0;
  }

  /** Whether the rules have led to the instance, and so may still do. */
  isTarget(id: string): boolean {
    return [...this.#destinations.values()].includes(id);
  }

  /** Looks up the instances that the uses need. Returns the lookups that are still in progress. */
  locate(uses: readonly LocalUse[]): Promise<void>[] {
    const targets = new Set(uses.flatMap((use) => findLocalTargets(use, this.#running)));
    return [...targets].flatMap(({ assignment }) => {
      const { done, location } = this.#lookups.get(assignment.id) ?? this.#lookUp(assignment);
      return location === undefined ? (done ?? []) : [];
    });
  }

  async waitForLocations(uses: readonly LocalUse[]): Promise<void> {
    const lookups = this.locate(uses);
    if (lookups.length === 0) return;
    const end = new AbortController();
    await Promise.race([
      Promise.all(lookups),
      sleep(this.#components.clock, LOCATE_WAIT_MS, end.signal),
    ]);
    end.abort();
  }

  plan(use: LocalUse, client: Client): Pick<ServiceAddress, 'isHeld' | 'routes'> {
    const found = findLocalTargets(use, this.#running);
    const locationOf = (id: string) => {
      const { location } = this.#lookups.get(id) ?? {};
      return location && 'device' in location && !this.#isForwarded ? null : location;
    };
    // The proxy uses all local instances, so the kernel takes either all of them or none. A bridge
    // does not return a container's frames to that container.
    const needsProxy = found.some(
      ({ assignment: { id } }) =>
        locationOf(id) === null || (id === use.client && !('uid' in client)),
    );
    if (needsProxy) return { routes: [] };
    const routes = planRoutes(use, found).flatMap(({ dialled, protocol, targets: planned }) => {
      const targets = planned.flatMap(({ containerPort, hostPort, id }) => {
        const location = locationOf(id);
        return location
          ? { ...location, id, port: 'uid' in location ? hostPort : containerPort }
          : [];
      });
      return targets.length === 0 ? [] : { dialled, protocol, targets };
    });
    if ('uid' in client || client.devices?.length) return { routes };
    return { routes: [], isHeld: client.isStarting && routes.length > 0 };
  }

  /** Call this regularly, because bridge ports and other firewalls change under a running node. */
  async checkPaths(): Promise<void> {
    let hasContainers = false;
    for (const [id, { location }] of this.#lookups) {
      if (!location || !('device' in location)) continue;
      hasContainers = true;
      if (!this.#components.rules.routing?.hasDevice(location.device)) this.#lookups.delete(id);
    }
    if (!hasContainers) return;
    await this.#checkForwarding();
    this.#onLocated();
  }

  /** Call this before the rules are written. */
  noteTargets(uses: readonly RoutedUse[]): void {
    for (const { rules } of uses)
      for (const target of targetsOf(rules)) this.#destinations.set(keyOf(target), target.id);
  }

  /**
   * Call this after the rules have been written (connections/flows-follow-rules). With `isBlind`,
   * the kernel's rules may have differed from what the previous call recorded.
   */
  async moveFlows(uses: readonly RoutedUse[], isBlind: boolean): Promise<void> {
    const [before, now] = [byAddress(this.#written), byAddress(uses)];
    this.#written = uses;
    const changed = new Set(
      [...before.keys(), ...now.keys()].filter(
        (address) => isBlind || mayPinFlows(before.get(address)?.rules, now.get(address)?.rules),
      ),
    );
    if (changed.size === 0) return;
    await this.#withFlows((flows) =>
      flows.forget(
        (flow) =>
          changed.has(flow.dialled.address) &&
          (flow.protocol === 'udp' || flow.state === 'opening') &&
          !leadsTo(now.get(flow.dialled.address)?.rules, flow),
      ),
    );
  }

  /** Adds the connections that the kernel carries to the views of the proxy. */
  async views(ofProxy: readonly ConnectionView[]): Promise<readonly ConnectionView[]> {
    if (this.#destinations.size === 0) return ofProxy;
    const flows = (await this.#withFlows((one) => one.list())) ?? [];
    const ofKernel = this.#written.flatMap(({ client: instance, rules, service }) => {
      const counts = new Map(targetsOf(rules).map(({ id }) => [id, 0]));
      for (const { destination, dialled, state } of flows) {
        if (dialled.address !== rules.address || state !== 'open') continue;
        const id = this.#destinations.get(keyOf(destination));
        if (id !== undefined) counts.set(id, (counts.get(id) ?? 0) + 1);
      }
      const use = { instance, service, way: 'kernel', openedInMs: 0 } as const;
      return [...counts].map(([target, open]) => ({ ...use, target, open }));
    });
    // The proxy keeps its last failure until its next connection, which may never come.
    const routed = this.#written.filter(({ rules }) => rules.routes?.length);
    const isOutdated = ({ instance, open, service }: ConnectionView) =>
      open === 0 && routed.some((use) => use.client === instance && use.service === service);
    return [...ofKernel, ...ofProxy.filter((view) => !isOutdated(view))];
  }

  close(): void {
    this.#closed.abort();
  }

  #lookUp(assignment: Assignment): Lookup {
    const { clock, logger, socketOwner } = this.#components;
    const { id, spec } = assignment;
    const lookup: Lookup = {};
    this.#lookups.set(id, lookup);
    if (!hasOwnNetwork(spec)) {
      const uid = socketOwner(assignment);
      lookup.location = uid === null ? null : { address: '127.0.0.1', uid };
      return lookup;
    }
    const retry = async (error: unknown) => {
      logger.warn({ instance: id, problem: String(error) }, 'local connections use the proxy');
      await sleep(clock, LOCATE_RETRY_MS, this.#closed.signal);
      if (this.#lookups.get(id) === lookup && this.#lookups.delete(id)) this.#onLocated();
    };
    lookup.done = this.#locateContainer(assignment)
      .catch((error: unknown) => {
        void retry(error);
        return null;
      })
      .then((location) => {
        lookup.location = location;
        this.#onLocated();
      });
    return lookup;
  }

  async #locateContainer({ id, spec }: Assignment): Promise<TargetLocation | null> {
    // Nothing is routed into an internal network.
    if (spec.runtime !== 'container' || spec.networks?.some(({ internal }) => internal))
      return null;
    const container = await this.#components.containerClient(id);
    const location = container && (await this.#components.rules.routing?.locate(container));
    if (location) await this.#checkForwarding();
    return location ?? null;
  }

  async #checkForwarding(): Promise<void> {
    const { logger, rules } = this.#components;
    const check = async () => (await rules.routing?.allowForwarding()) ?? false;
    // The check fails if another program removes a chain meanwhile, which is no reason to withdraw
    // the routes.
    const isForwarded = await check()
      .catch(check)
      .catch(() => false);
    if (this.#isForwarded && !isForwarded)
      logger.warn({}, 'the firewall may drop forwarded packets, so containers use the proxy');
    this.#isForwarded = isForwarded;
  }

  async #withFlows<Result>(use: (flows: Flows) => Result): Promise<Result | undefined> {
    try {
      const flows = await this.#components.loadFlows?.();
      return flows && use(flows);
    } catch (error) {
      this.#components.logger.warn({ problem: String(error) }, 'cannot access connection tracking');
      return undefined;
    }
  }
}

function isSame(one: RunningInstance, other: RunningInstance | undefined): boolean {
  return (
    one.assignment === other?.assignment &&
    one.endpoints === other.endpoints &&
    one.isServing === other.isServing
  );
}

function byAddress(uses: readonly RoutedUse[]): ReadonlyMap<string, RoutedUse> {
  return new Map(uses.map((use) => [use.rules.address, use]));
}

function keyOf({ address, port }: Flow['destination']): string {
  return `${address}:${port}`;
}

function targetsOf(rules: ServiceAddress | undefined, protocol?: LocalRoute['protocol']) {
  const routes = rules?.routes?.filter((one) => one.protocol === (protocol ?? one.protocol));
  return routes?.flatMap(({ targets }) => targets) ?? [];
}

/** The port of a process refuses a handshake, whereas the address of a container goes silent. */
function mayPinFlows(before: ServiceAddress | undefined, now: ServiceAddress | undefined): boolean {
  const kept = new Set(targetsOf(now, 'tcp').map(keyOf));
  return (
    !isEqual(targetsOf(before, 'udp'), targetsOf(now, 'udp')) ||
    targetsOf(before, 'tcp').some((one) => 'device' in one && !kept.has(keyOf(one)))
  );
}

/** Whether the rules could have chosen the flow's destination. */
function leadsTo(rules: ServiceAddress | undefined, flow: Flow): boolean {
  if (!rules) return false;
  const { port } = flow.dialled;
  const route = rules.routes?.find(
    ({ dialled = port, protocol }) => protocol === flow.protocol && dialled === port,
  );
  const destinations = route?.targets ?? [{ ...rules.listener, address: rules.listener.host }];
  return destinations.some((one) => keyOf(one) === keyOf(flow.destination));
}
