/**
 * Opens the published ports of services on this replica (ADR 0031). Users are connected the same
 * way a node connects its instances to services: through the replica that tracks the instances.
 */
import type { Duplex } from 'node:stream';
import { join } from '../../../adapters/streams/join.ts';
import type { PublishedPort } from '../../../core/model/spec/publish.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import { knownLeader } from '../../../drivers/replica/request-router.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { ReplicaEvents } from '../../../server/orchestrator/replica-events.ts';
import type { ReplicaIdentity } from '../../../server/replica/replica-identity.ts';
import type { ReplicatedGroup } from '../../../server/replica/replicated-group.ts';
import type { Subsystem } from '../../../server/subsystem.ts';
import { isAnyAddress, parseListen } from '../../../server/up/listen.ts';
import type { Profile } from '../../../server/up/profile.ts';
import { targetOfPort } from '../core/site-scope.ts';
import type { NodeConnections } from './node-connections.ts';
import type { HttpRoutes, PortPublisher, PortUse, UserConnection } from './port-publisher.ts';

export interface PublishedServicesComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly core: Orchestrator;
  readonly driver: Pick<OrchestratorDriver, 'portsClosed'>;
  readonly events: ReplicaEvents;
  readonly group: ReplicatedGroup;
  readonly identity: ReplicaIdentity;
  /** The TLS port of this replica. */
  readonly ownPort: () => number;
}

export class PublishedServices implements Subsystem {
  readonly #components: PublishedServicesComponents;
  readonly #host: string;
  #isStopped = false;
  #known: readonly PublishedPort[] = [];
  /** Null until a port is published. */
  #publisher: Promise<PortPublisher> | null = null;
  #open: PortPublisher | null = null;
  /** Null until a route is published. */
  #routes: Promise<HttpRoutes> | null = null;
  #readRoundTripMs: (user: UserConnection) => number | null = () => null;
  /** Keyed by the URL of the replica that tracks the instances. */
  readonly #connections = new Map<string, NodeConnections>();

  constructor(components: PublishedServicesComponents, { listen }: Profile) {
    this.#components = components;
    this.#host = parseListen(listen).host;
  }

  /** The connection counts of each port, for metrics. */
  get uses(): readonly PortUse[] {
    return this.#open?.uses ?? [];
  }

  start(): void {
    this.#components.events.on('stateChanged', () => void this.#update());
    void this.#update();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    (await this.#publisher)?.close();
    for (const connections of this.#connections.values()) connections.close();
  }

  /** Brings the open ports in line with the state. Called after each log entry. */
  async #update(): Promise<void> {
    const { clock, core } = this.#components;
    const { published } = core.viewContext(clock.nowMs());
    if (this.#isStopped || published.here === this.#known) return;
    this.#forgetAllBut(published.here);
    this.#known = published.here;
    if (this.#publisher === null && this.#known.length === 0) return;
    this.#publisher ??= this.#createPublisher();
    if (this.#known.some(({ path }) => path)) this.#routes ??= this.#createRoutes();
    this.#open = await this.#publisher;
    const routes = await this.#routes;
    if (!this.#isStopped) this.#open.publish(this.#known, routes);
  }

  /** Closes the sessions with services that are no longer published. */
  #forgetAllBut(published: readonly PublishedPort[]): void {
    const kept = new Set(published.map(targetOfPort));
    for (const service of this.#known.map(targetOfPort))
      if (!kept.has(service))
        for (const connections of this.#connections.values()) connections.forget(service);
  }

  async #createPublisher(): Promise<PortPublisher> {
    const { PortPublisher } = await import('./port-publisher.ts');
    const { listenForUsers } = await import('../../../adapters/streams/user-listener.ts');
    // koffi is not available on all machines. Without it, only the path from here to the instance
    // is measured.
    const { readRoundTripMs } = await import('../../../adapters/ebpf/socket-round-trip.ts').catch(
      () => ({
        readRoundTripMs: () => null,
      }),
    );
    this.#readRoundTripMs = readRoundTripMs;
    return new PortPublisher({
      ...this.#components,
      join,
      listen: (port, accept) => listenForUsers({ host: this.#host, port }, accept),
      connect: (service, host, user) => this.#connect(service, host, user, false),
      onClosed: (ports) => this.#components.driver.portsClosed(ports),
    });
  }

  async #createRoutes(): Promise<HttpRoutes> {
    const { RouteServer } = await import('./route-server.ts');
    const { clock, identity } = this.#components;
    return new RouteServer({
      clock,
      cipher: () => identity.cipher,
      connect: (target, user) => this.#connect(target, undefined, user, true),
    });
  }

  async #connect(
    service: string,
    host: string | undefined,
    user: UserConnection,
    isPooled: boolean,
  ): Promise<Duplex> {
    const origin = {
      address: user.remoteAddress ?? '',
      roundTripMs: this.#readRoundTripMs(user) ?? 0,
    };
    return (await this.#connectionsOfLeader()).connectUser(service, host, origin, isPooled);
  }

  async #connectionsOfLeader(): Promise<NodeConnections> {
    const { clock, core, group, identity, ownPort } = this.#components;
    const host = isAnyAddress(this.#host) ? '127.0.0.1' : this.#host;
    const leader = core.leads ? null : knownLeader(core, group);
    const url = leader?.url ?? `https://${host}:${ownPort()}`;
    const known = this.#connections.get(url);
    if (known) return known;
    const { NodeConnections } = await import('./node-connections.ts');
    const { dialTunnel } = await import('./dial-tunnel.ts');
    // Check again, because another user's connection may have created the entry in the meantime. A
    // duplicate would leak its tunnel after `stop`.
    const meanwhile = this.#connections.get(url);
    if (meanwhile) return meanwhile;
    const connections = new NodeConnections({
      openTunnel: () => dialTunnel(url, identity.replica),
      identity: () => identity.replica,
      address: () => host,
      clock,
      instances: {
        isMeasured: () => false,
        instancesHere: () => [],
        isSharedWith: () => false,
        endpointOf: () => undefined,
        certificateFor: () => null,
        useOf: () => undefined,
      },
      peerUrl: () => null,
    });
    this.#connections.set(url, connections);
    return connections;
  }
}
