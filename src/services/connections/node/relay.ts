/**
 * Relays service connections between this orchestrator's children, and to its parent (ADR 0040).
 * The nodes at both ends encrypt them, so the relay cannot read them.
 *
 *  - connections/opaque-to-relays: An orchestrator sees no payload, except from users without TLS
 *    at a port that it opens.
 */
import type { Duplex } from 'node:stream';
import { join } from '../../../adapters/streams/join.ts';
import { KeptTunnel } from '../../../adapters/streams/kept-tunnel.ts';
import {
  acceptTunnel,
  type OpenedStream,
  type StreamHeaders,
  type StreamRequest,
  serveTunnel,
  Tunnel,
} from '../../../adapters/streams/tunnel.ts';
import type { TunnelStream } from '../../../adapters/streams/tunnel-stream.ts';
import { Condition } from '../../../async/condition.ts';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  ABOVE,
  INSTANCE,
  KEY,
  SCOPE,
  SERVICE,
  type ServiceTarget,
  SHARED_WITH,
  SITE,
  TARGET,
} from '../../../core/model/messages/connections.ts';
import { MIGRATION } from '../../../core/model/messages/live-migration.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import { type ChildDialer, dialChild } from '../../../server/orchestrator/dial-child.ts';
import type { ParentConnection } from '../../../server/orchestrator/parent-connection.ts';
import type { ReplicaEvents } from '../../../server/orchestrator/replica-events.ts';
import type { Subsystem } from '../../../server/subsystem.ts';
import { routeFromParent, routeFromSource } from '../../live-migration/core/migration-routes.ts';
import { idOfChild, idOfReplica, isMemberId, replicaOfId } from '../core/member-ids.ts';
import { siteBelowChild, splitTarget } from '../core/site-scope.ts';
import {
  checkLocalInstance,
  findInstance,
  findUsedService,
  instancesAtSite,
  readyCopies,
  readyForUsers,
  runsOnDemand,
  type ServiceUse,
  sharingNeeded,
  standsFor,
  targetsFor,
  targetsOf,
} from '../core/used-services.ts';
import { headersOfUse, listTargets } from './list-targets.ts';
import { MemberTunnels } from './member-tunnels.ts';
import { ParentTargets } from './parent-targets.ts';

export interface RelayComponents extends ChildDialer {
  readonly clock: Clock;
  readonly core: Pick<
    Orchestrator,
    'areChildrenKnown' | 'hasSession' | 'isServing' | 'state' | 'viaOf' | 'viewContext'
  >;
  readonly driver: Pick<OrchestratorDriver, 'watch'>;
  readonly events: ReplicaEvents;
  readonly parent: Pick<ParentConnection, 'openTunnel'>;
  /** Starts the first instance of a service that runs only while it has users. */
  readonly wakeService: (name: string) => Promise<void>;
}

/** The relay's counters, which are exported as metrics. */
export interface RelayCounters {
  openStreams: number;
  streams: number;
  refusals: number;
  bytes: number;
}

/** The headers that identify the other end of a session. */
type PeerHeaders = Readonly<Record<typeof KEY, string | undefined>>;

export class Relay implements Subsystem {
  readonly counters: RelayCounters = { openStreams: 0, streams: 0, refusals: 0, bytes: 0 };
  readonly #components: RelayComponents;
  /** Keyed by `idOfChild`. */
  readonly #toChildren = new Map<string, KeptTunnel>();
  readonly #toParent: KeptTunnel;
  /** For each tunnel from a child or the parent, the function that closes it. */
  readonly #endServed = new Map<Duplex, () => void>();
  readonly #memberTunnels = new MemberTunnels();
  readonly #parentTargets: ParentTargets;

  constructor(components: RelayComponents) {
    this.#components = components;
    this.#toParent = new KeptTunnel(() => components.parent.openTunnel());
    this.#parentTargets = new ParentTargets(components.clock, this.#toParent);
  }

  /**
   * Arranges for tunnels to close when this replica loses the leadership. It then no longer knows
   * which instances are ready, so children must reconnect to the new leader. The tunnels of a
   * removed member close too, with the sessions in them (connections/revoke-on-removal).
   */
  start(): void {
    this.#components.events.on('groupChanged', () => {
      if (!this.#components.core.isServing) for (const end of this.#endServed.values()) end();
    });
    this.#components.events.on('stateChanged', () => {
      const isMember = (member: string) => isMemberId(this.#components.core.state, member);
      this.#memberTunnels.closeRemoved(isMember);
      for (const [member, tunnel] of this.#toChildren)
        if (!isMember(member)) {
          tunnel.close();
          this.#toChildren.delete(member);
        }
    });
  }

  serveChild(child: string, connection: Duplex): void {
    const member = idOfChild(this.#components.core.state, child);
    this.#memberTunnels.add(member, connection);
    const end = serveTunnel(connection, (request) => {
      const { [INSTANCE]: instance, [SERVICE]: service = '', [TARGET]: target } = request.headers;
      const scope = request.headers[SCOPE] === 'anywhere' ? 'anywhere' : undefined;
      const use = { child, instance, service, scope } as const;
      if (MIGRATION in request.headers) this.#answer(request, () => this.#migrate(child, request));
      else if (service.startsWith(ABOVE))
        this.#serveUser(request, child, { [KEY]: request.headers[KEY] }, () =>
          this.#context().published.findFor(child, service),
        );
      else if (target === undefined) this.#list(request, () => this.#targetsOf(use));
      else
        this.#answer(request, async () =>
          this.#connect(use, target, { [KEY]: this.#keyOf(child, request) }),
        );
    });
    this.#noteServed(connection, end);
  }

  /**
   * Serves a tunnel over which the replica with this key connects the users of its published ports.
   */
  serveReplica(key: string, connection: Duplex): void {
    const member = idOfReplica(key);
    // The tunnel outlasts a rotation of the key.
    const currentKey = () =>
      replicaOfId(this.#components.core.state, member)?.publicKeyFingerprint ?? key;
    this.#memberTunnels.add(member, connection);
    serveTunnel(connection, (request) => {
      this.#serveUser(request, null, { [KEY]: currentKey() }, () =>
        this.#context().published.findHere(request.headers[SERVICE] ?? ''),
      );
    });
  }

  /**
   * Opens a stream from this replica to an instance. `key` is the fingerprint of this replica's
   * key.
   */
  async openInstance(id: string, key: string): Promise<OpenedStream> {
    const instance = this.#components.core.state.instances.get(id);
    if (!instance?.child) throw new CodedError('not_found', `instance ${id}`);
    return this.#connectTo(instance, { [KEY]: key });
  }

  /** Opens a stream to a child for a debug session or a move. Rejects with a `CodedError`. */
  async openStream(child: string, headers: Record<string, string>): Promise<OpenedStream> {
    return (await this.#tunnelTo(child).get()).open(headers);
  }

  /**
   * Serves a tunnel from the parent. `intercept` sees each stream first, and returns true if it
   * handles the stream itself.
   */
  serveParent(socket: Duplex, head: Buffer, intercept: (request: StreamRequest) => boolean): void {
    const end = acceptTunnel(socket, head, (request) => {
      if (!intercept(request)) this.#answer(request, () => this.#fromParent(request));
    });
    this.#noteServed(socket, end);
  }

  stop(): void {
    this.#toParent.close();
    for (const tunnel of this.#toChildren.values()) tunnel.close();
  }

  #noteServed(connection: Duplex, end: () => void): void {
    this.#endServed.set(connection, end);
    connection.once('close', () => this.#endServed.delete(connection));
  }

  #answer(request: StreamRequest, open: () => Promise<OpenedStream>): void {
    open().then(
      ({ headers, stream }) => this.#join(request.accept({ [KEY]: headers[KEY] }), stream),
      (error: unknown) => {
        this.counters.refusals += 1;
        refuse(request, error);
      },
    );
  }

  /** Joins the two parts of a session between nodes. */
  #join(one: TunnelStream, other: TunnelStream): void {
    for (const stream of [one, other]) stream.isEncrypted = true;
    const { counters } = this;
    counters.openStreams += 1;
    counters.streams += 1;
    join(one, other, () => {
      counters.openStreams -= 1;
    });
    const count = (chunk: Uint8Array): void => {
      counters.bytes += chunk.length;
    };
    one.on('data', count);
    other.on('data', count);
  }

  /**
   * Handles a request for a published service, by listing its targets or connecting to one. `child`
   * is the cluster that opens the port, or null for a replica. `find` returns the service as named
   * in `PublishedPort`, and throws if the request is not allowed (connections/published-only).
   */
  #serveUser(
    request: StreamRequest,
    child: string | null,
    peer: PeerHeaders,
    find: () => string,
  ): void {
    const target = request.headers[TARGET];
    if (target === undefined) this.#list(request, async () => this.#targetsForUsers(find(), child));
    else this.#answer(request, async () => this.#connectUser(find(), child, target, peer));
  }

  /** The targets at or below this orchestrator, or else those that the parent lists. */
  async #targetsForUsers(service: string, child: string | null): Promise<readonly ServiceTarget[]> {
    const ready = () => readyForUsers(this.#context(), service, child);
    // The copies that a region lists are at any of its sites, so the choice is left to it.
    if (splitTarget(service).site) return ready().map(({ id }) => ({ id, isHere: false }));
    if (ready().length === 0) await this.#wake(service, () => ready().length > 0);
    if (ready().length > 0)
      return ready().flatMap((instance) => targetsOf(this.#context(), instance, null));
    if (!this.#mayAskParent(service, child)) {
      this.#requireKnownInstances();
      return [];
    }
    const above = await listTargets(await this.#toParent.get(), undefined, service);
    return above.map((one) => ({ ...one, id: ABOVE + one.id, isHere: false }));
  }

  #mayAskParent(service: string, child: string | null): boolean {
    if (splitTarget(service).site !== undefined) return false;
    return service.startsWith(ABOVE) && !this.#context().published.staysInSite(service, child);
  }

  async #connectUser(
    service: string,
    child: string | null,
    target: string,
    peer: PeerHeaders,
  ): Promise<OpenedStream> {
    if (target.startsWith(ABOVE) && this.#mayAskParent(service, child)) {
      const choice = { [SERVICE]: service, [TARGET]: target.slice(ABOVE.length) };
      return this.#openAbove({ ...choice, ...peer });
    }
    const instance = readyForUsers(this.#context(), service, child).find(({ id }) =>
      standsFor(id, target),
    );
    if (instance)
      return this.#connectTo(
        instance,
        { ...peer, ...siteHeader(splitTarget(service).site) },
        target,
      );
    this.#requireKnownInstances();
    throw new CodedError('not_found', `service ${service} has no instance ${target}`);
  }

  #list(request: StreamRequest, read: () => Promise<readonly ServiceTarget[]>): void {
    read().then(
      (targets) => request.accept().end(JSON.stringify(targets)),
      (error: unknown) => refuse(request, error),
    );
  }

  async #targetsOf(use: ServiceUse): Promise<readonly ServiceTarget[]> {
    let found = findUsedService(this.#context(), use);
    const isReady = () => findUsedService(this.#context(), use).instances?.length !== 0;
    if (found.instances?.length === 0 && (await this.#wake(use.service, isReady)))
      found = findUsedService(this.#context(), use);
    const above = found.instances
      ? []
      : await this.#parentTargets.list(this.#components.core.state, use.service, found);
    const targets = targetsFor(this.#context(), use, found, above);
    if (targets.length > 0) return targets;
    this.#requireKnownInstances();
    checkLocalInstance(this.#context(), use, found);
    return targets;
  }

  /**
   * Call this before responding that an instance does not exist, or with an empty list. Both fail
   * the connection, whereas it is retried after `unavailable` (connections/follow-the-leader).
   */
  #requireKnownInstances(): void {
    const { areChildrenKnown, isServing } = this.#components.core;
    if (!isServing) throw new CodedError('unavailable', 'the orchestrator has no leader');
    if (!areChildrenKnown) throw new CodedError('unavailable', 'not all nodes have connected yet');
  }

  /**
   * Starts an instance of a service that scales to zero without users, and waits until it is ready
   * or a timeout passes. Resolves to false if the service always has instances.
   */
  async #wake(service: string, isReady: () => boolean): Promise<boolean> {
    const { clock, core, driver, wakeService } = this.#components;
    if (!runsOnDemand(core.state, service)) return false;
    const changed = new Condition();
    const stopWatching = driver.watch({
      changed: () => changed.notifyAll(),
      happened: () => undefined,
    });
    try {
      await wakeService(service);
      await changed.waitUntil(clock, limits.serviceStartMs, isReady);
      return true;
    } finally {
      stopWatching();
    }
  }

  async #connect(use: ServiceUse, target: string, peer: PeerHeaders): Promise<OpenedStream> {
    const { state } = this.#components.core;
    if (target.startsWith(ABOVE)) {
      const { assignment, instances, scope } = findUsedService(this.#context(), use);
      // If the name resolves to a local service, do not forward the request, because it could reach
      // the parent's service of the same name (connections/declared-use-only).
      if (instances !== null)
        throw new CodedError('not_found', `service ${use.service} has no instance ${target}`);
      return this.#openAbove({
        ...headersOfUse(assignment, use.service, scope),
        [TARGET]: target.slice(ABOVE.length),
        ...peer,
      });
    }
    const targets = await this.#targetsOf(use);
    const instance = targets.some(({ id }) => id === target) && findInstance(state, target);
    if (instance) return this.#connectTo(instance, peer, target, sharingNeeded(use, instance));
    this.#requireKnownInstances();
    throw new CodedError('not_found', `service ${use.service} has no instance ${target}`);
  }

  /** Forwards the stream of a live migration from its source towards its target (ADR 0032). */
  async #migrate(child: string, request: StreamRequest): Promise<OpenedStream> {
    const source = request.headers[INSTANCE] ?? '';
    const next = routeFromSource(this.#components.core.state, child, source);
    const key = this.#keyOf(child, request);
    if (typeof next !== 'string') return this.#openAt(next, { [KEY]: key, [MIGRATION]: '1' });
    return (await this.#toParent.get()).open({ [INSTANCE]: next, [KEY]: key, [MIGRATION]: '1' });
  }

  /** The key of the node that opened the stream. A cluster passes it in a header. */
  #keyOf(child: string, { headers }: StreamRequest): string | undefined {
    const { record } = must(this.#components.core.state.children.get(child), child);
    return record.kind === 'node' ? record.publicKeyFingerprint : headers[KEY];
  }

  /** Connects to the chosen copy of the parent's instance, or else to any copy. */
  async #fromParent({ headers }: StreamRequest): Promise<OpenedStream> {
    const assignment = headers[INSTANCE] ?? '';
    if (MIGRATION in headers) {
      const successor = routeFromParent(this.#components.core.state, assignment);
      return this.#openAt(successor, { [KEY]: headers[KEY], [MIGRATION]: '1' });
    }
    const target = headers[TARGET] ?? assignment;
    const site = headers[SITE]?.slice(1);
    const context = this.#context();
    const all =
      site === undefined
        ? readyCopies(context, assignment)
        : instancesAtSite(context, context.state.instancesOfAssignment(assignment), site);
    const copies = all.filter(({ id }) => standsFor(id, target) || standsFor(target, id));
    let failure: unknown = new CodedError('unavailable', `${target} has no ready instance`);
    for (const instance of copies)
      try {
        return await this.#connectTo(
          instance,
          {
            [KEY]: headers[KEY],
            ...siteHeader(site),
          },
          target,
          headers[SHARED_WITH],
        );
      } catch (error) {
        failure = error;
      }
    throw failure;
  }

  /**
   * Opens a stream to `target`, which is the instance itself or one of its copies (see
   * `standsFor`).
   */
  #connectTo(
    instance: InstanceRecord,
    peer: PeerHeaders,
    target = instance.id,
    sharedWith?: string,
  ) {
    return this.#openAt(instance, { ...peer, [TARGET]: target, [SHARED_WITH]: sharedWith });
  }

  async #openAbove(request: StreamHeaders): Promise<OpenedStream> {
    return (await this.#toParent.get()).open(request);
  }

  async #openAt({ child, id }: InstanceRecord, headers: StreamHeaders): Promise<OpenedStream> {
    const name = must(child, `the child of ${id}`);
    const tunnel = await this.#tunnelTo(name).get();
    const opened = await tunnel.open({ ...headers, [INSTANCE]: id });
    const { record } = must(this.#components.core.state.children.get(name), name);
    const key = record.kind === 'cluster' ? opened.headers[KEY] : record.publicKeyFingerprint;
    return { stream: opened.stream, headers: { [KEY]: key } };
  }

  #tunnelTo(child: string): KeptTunnel {
    const member = idOfChild(this.#components.core.state, child);
    const known = this.#toChildren.get(member);
    if (known) return known;
    const tunnel = new KeptTunnel(async () => {
      // Fail fast if the child is disconnected. It would never receive the request, and later
      // connections would queue up behind it.
      if (!this.#components.core.hasSession(child))
        throw new CodedError('unavailable', `${child} is not connected`);
      return Tunnel.request(await dialChild(this.#components, child, 'tunnel'), child);
    });
    this.#toChildren.set(member, tunnel);
    return tunnel;
  }

  #context() {
    const { clock, core } = this.#components;
    return core.viewContext(clock.nowMs());
  }
}

function siteHeader(site: string | undefined): StreamHeaders {
  return site ? { [SITE]: siteBelowChild(site) } : {};
}

function refuse(request: StreamRequest, error: unknown): void {
  request.refuse(error instanceof CodedError ? error : new CodedError('internal'));
}
