/**
 * Opens the published ports of services on this replica (ADR 0040). Users are connected the same
 * way a node connects its instances to services: through the replica that tracks the instances.
 */
import type { Duplex } from 'node:stream';
import { join } from '../../../adapters/streams/join.ts';
import { assignmentIdOf } from '../../../core/base/ids.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { PublishedPort } from '../../../core/model/messages/publication.ts';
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
import type { LocalNode } from '../../../server/worker/local-node.ts';
import { describePublishedPort, listReservedPorts } from '../../../server/worker/reserved-ports.ts';
import { targetOfPort } from '../core/site-scope.ts';
import type { NodeConnections } from './node-connections.ts';
import type { PortClaims } from './port-claims.ts';
import type { HttpRoutes, PortPublisher, PortUse, UserConnection } from './port-publisher.ts';
import type { ConnectNearby } from './service-connections.ts';
import { NO_DIRECTORY } from './site-directory.ts';

export interface PublishedServicesComponents {
  readonly claims: PortClaims;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly core: Orchestrator;
  readonly driver: Pick<OrchestratorDriver, 'portsClosed'>;
  readonly events: ReplicaEvents;
  readonly group: ReplicatedGroup;
  readonly identity: ReplicaIdentity;
  /** Null if this replica runs no instances. */
  readonly localNode: Pick<LocalNode, 'connectUser' | 'name' | 'ports'> | null;
  /** The TLS port of this replica. */
  readonly ownPort: () => number;
}

export class PublishedServices implements Subsystem {
  readonly #components: PublishedServicesComponents;
  readonly #profile: Profile;
  readonly #host: string;
  #isStopped = false;
  #known: readonly PublishedPort[] = [];
  /** Null until a port is published. */
  #publisher: Promise<PortPublisher> | null = null;
  #open: PortPublisher | null = null;
  /** Null until a route is published. */
  #routes: Promise<HttpRoutes> | null = null;
  #readRoundTripMs: (user: UserConnection) => number | null = () => null;
  /** Null until a user connects. */
  #connections: Promise<NodeConnections> | null = null;
  /** The replica to which the last tunnel was dialled. */
  #dialledUrl = '';

  constructor(components: PublishedServicesComponents, profile: Profile) {
    this.#components = components;
    this.#profile = profile;
    this.#host = parseListen(profile.listen).host;
  }

  /** The connection counts of each port, for metrics. */
  get uses(): readonly PortUse[] {
    return this.#open?.uses ?? [];
  }

  async start(): Promise<void> {
    await this.#components.claims.restore();
    this.#components.events.on('stateChanged', () => void this.#update());
    this.#components.events.on('groupChanged', () => this.#followLeader());
    void this.#update();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    (await this.#publisher)?.close();
    (await this.#connections)?.close();
    await this.#components.claims.save();
  }

  /** Brings the open ports in line with the state. Called after each log entry. */
  async #update(): Promise<void> {
    const { claims, clock, core } = this.#components;
    const { published } = core.viewContext(clock.nowMs());
    if (this.#isStopped || published.here === this.#known) return;
    this.#forgetAllBut(published.here);
    this.#known = published.here;
    void claims.retain(this.#known.map(({ port }) => port));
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
      if (!kept.has(service)) void this.#connections?.then((open) => open.forget(service));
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
      listen: async (port, accept) => {
        await this.#claim(port);
        return listenForUsers({ host: this.#host, port }, accept);
      },
      connect: (service, host, user) => this.#connect(service, host, user, false),
      onClosed: (ports) => this.#components.driver.portsClosed(ports),
    });
  }

  /** A bind alone would succeed whenever the port's owner restarts (agent/one-owner-per-port). */
  async #claim(port: number): Promise<void> {
    const { claims, localNode } = this.#components;
    const wanted = describePublishedPort(this.#profile.listen, port);
    const isApart = (address?: string) => address && wanted.address && address !== wanted.address;
    const own = listReservedPorts(this.#profile).find(
      (one) => one.protocol === 'tcp' && one.port === port && !isApart(one.address),
    );
    if (own) throw new CodedError('port_in_use', `it is reserved for ${own.purpose}`);
    if (claims.ports.has(port)) return;
    const ports = await localNode?.ports;
    if (ports?.isNeeded(wanted))
      throw new CodedError('port_in_use', 'an instance on that machine had it first');
    await claims.add(port);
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

  /** At a one-box site, this saves each request the way through the relay. */
  readonly #connectNearby: ConnectNearby = (target, port) => {
    const { core, localNode } = this.#components;
    const { instances } = core.state;
    // A copy in a cluster can have the same id as an instance that the parent has assigned.
    const isAmbiguous = instances.has(assignmentIdOf(target) ?? '');
    if (!localNode || isAmbiguous || instances.get(target)?.child !== localNode.name) return null;
    return localNode.connectUser(target, port);
  };

  get #ownHost(): string {
    return isAnyAddress(this.#host) ? '127.0.0.1' : this.#host;
  }

  /** The replica that tracks the instances, or this replica while it knows no other. */
  get #leaderUrl(): string {
    const { core, group, ownPort } = this.#components;
    const leader = core.leads ? null : knownLeader(core, group);
    return leader?.url ?? `https://${this.#ownHost}:${ownPort()}`;
  }

  #followLeader(): void {
    if (this.#connections === null || this.#dialledUrl === this.#leaderUrl) return;
    this.#dialledUrl = this.#leaderUrl;
    void this.#connections.then((open) => open.orchestratorChanged());
  }

  #connectionsOfLeader(): Promise<NodeConnections> {
    this.#connections ??= this.#createConnections();
    return this.#connections;
  }

  async #createConnections(): Promise<NodeConnections> {
    const { clock, identity } = this.#components;
    const { NodeConnections } = await import('./node-connections.ts');
    const { dialTunnel } = await import('./dial-tunnel.ts');
    return new NodeConnections({
      openTunnel: () => {
        this.#dialledUrl = this.#leaderUrl;
        return dialTunnel(this.#dialledUrl, identity.replica);
      },
      identity: () => identity.replica,
      address: () => this.#ownHost,
      clock,
      instances: {
        isMeasured: () => false,
        instancesHere: () => [],
        isSharedWith: () => false,
        endpointOf: () => undefined,
        certificateFor: () => null,
        useOf: () => undefined,
      },
      directory: NO_DIRECTORY,
      connectNearby: this.#connectNearby,
    });
  }
}
