/**
 * The service directories for this replica's DNS server. With standing leadership only the leader
 * knows the instances, so the other replicas fetch directories from it. They keep the last
 * directory while there is no leader, and until a new leader has heard from its children.
 */
import { call } from '../../../adapters/tls/call.ts';
import { sleep } from '../../../async/sleep.ts';
import { remember } from '../../../core/base/collections/remember.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type ServiceDirectory,
  serviceDirectorySchema,
} from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';
import type { LeadershipMode } from '../../../core/model/views/replicas.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { LeaderAddress } from '../../../core/raft/membership.ts';
import { knownLeader } from '../../../drivers/replica/request-router.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { OrchestratorApi } from '../../../server/orchestrator/orchestrator-api.ts';
import type { ReplicaIdentity } from '../../../server/replica/replica-identity.ts';
import type { ReplicatedGroup } from '../../../server/replica/replicated-group.ts';
import type { QueryingUser } from '../core/choose-destination.ts';

/** A directory is used for this long before it is read again. */
const FRESH_MS = 1_000;
/** The longest that a query waits for a fresh directory if an older one exists. */
const PATIENCE_MS = 300;
/** The timeout for the leader's response. Resolvers retry after one to five seconds. */
const CALL_TIMEOUT_MS = 2_000;
/** How long a query waits for the first instance of a service. */
const START_TIMEOUT_MS = 4_000;
const START_POLL_MS = 200;

export interface ServiceDirectoriesComponents {
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'directoryOf' | 'leads' | 'preferredLeader' | 'state'>;
  readonly group: Pick<ReplicatedGroup, 'dialUrl' | 'leader' | 'replicaNamed'>;
  readonly identity: Pick<ReplicaIdentity, 'replica'>;
  readonly api: Pick<OrchestratorApi, 'collectReports' | 'ensureLeader' | 'wakeService'>;
}

interface KnownDirectory {
  readonly directory: ServiceDirectory;
  readonly readAtMs: number;
}

export class ServiceDirectories {
  readonly #components: ServiceDirectoriesComponents;
  readonly #leadership: LeadershipMode;
  readonly #known = new Map<string, KnownDirectory>();
  readonly #reading = new Map<string, Promise<ServiceDirectory>>();
  /** The pending start of each service's first instance, shared by concurrent queries. */
  readonly #starting = new Map<string, Promise<ServiceDirectory>>();
  /** How many queries are waiting for each service. */
  readonly #waiting = new Map<string, number>();

  constructor(components: ServiceDirectoriesComponents, leadership: LeadershipMode) {
    this.#components = components;
    this.#leadership = leadership;
  }

  /**
   * Whether the service exists. This is checked locally, so that unauthenticated clients cannot
   * make this replica query the leader for arbitrary names.
   */
  isKnown(service: string): boolean {
    const { clock, core } = this.#components;
    return this.#isFresh(service) || core.directoryOf(service, clock.nowMs()) !== null;
  }

  hasNamespace(namespace: string): boolean {
    return [...this.#components.core.state.services.values()].some(
      ({ service }) => namespaceOf(service) === namespace,
    );
  }

  /**
   * Returns the service's directory, first starting an instance near the user if the service has
   * scaled to zero. If too many queries are already waiting for the service, returns the last
   * directory immediately.
   */
  async directoryFor(service: string, user: QueryingUser): Promise<ServiceDirectory> {
    const waiting = this.#waiting.get(service) ?? 0;
    if (waiting >= limits.dnsWaitingPerService) {
      const known = this.#known.get(service);
      if (known) return known.directory;
      throw new CodedError('limit_reached', `too many pending DNS queries for service ${service}`);
    }
    this.#waiting.set(service, waiting + 1);
    try {
      return await this.#latestOrFirst(service, user);
    } finally {
      const others = (this.#waiting.get(service) ?? 1) - 1;
      if (others > 0) this.#waiting.set(service, others);
      else this.#waiting.delete(service);
    }
  }

  async #latestOrFirst(service: string, user: QueryingUser): Promise<ServiceDirectory> {
    const directory = await this.#latest(service);
    // No start is needed if the service has a published port, because a connection to that port
    // starts an instance.
    if (directory.destinations.length > 0 || !directory.startsOnDemand || directory.published)
      return directory;
    const starting =
      this.#starting.get(service) ??
      this.#startFirst(service, user.position).finally(() => this.#starting.delete(service));
    this.#starting.set(service, starting);
    return starting;
  }

  async #latest(service: string): Promise<ServiceDirectory> {
    const known = this.#known.get(service);
    if (known && this.#isFresh(service)) return known.directory;
    const read = this.#read(service);
    if (!known) return read;
    const earlier = () => known.directory;
    return Promise.race([
      read.catch(earlier),
      sleep(this.#components.clock, PATIENCE_MS).then(earlier),
    ]);
  }

  #isFresh(service: string): boolean {
    const { readAtMs = Number.NEGATIVE_INFINITY } = this.#known.get(service) ?? {};
    return this.#components.clock.elapsedMs() - readAtMs < FRESH_MS;
  }

  #read(service: string): Promise<ServiceDirectory> {
    const reading =
      this.#reading.get(service) ??
      this.#readNow(service).finally(() => this.#reading.delete(service));
    this.#reading.set(service, reading);
    return reading;
  }

  async #readNow(service: string): Promise<ServiceDirectory> {
    const found = await this.#find(service);
    const known = this.#known.get(service)?.directory;
    const isWorse =
      found.isIncomplete && known && known.destinations.length > found.destinations.length;
    const directory = isWorse ? known : found;
    remember(
      this.#known,
      service,
      { directory, readAtMs: this.#components.clock.elapsedMs() },
      limits.services,
    );
    return directory;
  }

  async #find(service: string): Promise<ServiceDirectory> {
    const { api, clock, core } = this.#components;
    const leader = this.#leader;
    if (leader) {
      const answer = await this.#call(leader, 'GET', `${pathOf(service)}/directory`);
      return tolerant(serviceDirectorySchema).parse(answer);
    }
    if (!core.leads && this.#leadership === 'standing') throw new CodedError('not_leading');
    if (!core.leads) await api.collectReports();
    const directory = core.directoryOf(service, clock.nowMs());
    if (directory === null) throw new CodedError('not_found', `service ${service}`);
    return directory;
  }

  /** The address of the leader. Null if this replica is the leader, or if there is none. */
  get #leader(): LeaderAddress | null {
    const { core, group } = this.#components;
    return core.leads ? null : knownLeader(core, group);
  }

  #call(leader: LeaderAddress, method: 'GET' | 'POST', path: string, body?: unknown) {
    const { group, identity } = this.#components;
    const [url, trust] = [group.dialUrl(leader), identity.replica];
    return call({ url, method, path, trust, body, timeoutMs: CALL_TIMEOUT_MS });
  }

  /** Resolves once an instance is ready, or after the timeout with an empty directory. */
  async #startFirst(service: string, near: Position | null): Promise<ServiceDirectory> {
    const { api, clock } = this.#components;
    const startedMs = clock.elapsedMs();
    if (this.#leadership === 'on-demand') await api.ensureLeader();
    const leader = this.#leader;
    if (leader) await this.#call(leader, 'POST', `${pathOf(service)}/wake`, { near });
    else await api.wakeService(service, near);
    for (;;) {
      const directory = await this.#read(service);
      const isOver = clock.elapsedMs() - startedMs >= START_TIMEOUT_MS;
      if (directory.destinations.length > 0 || isOver) return directory;
      await sleep(clock, START_POLL_MS);
    }
  }
}

function pathOf(service: string): string {
  return `/v1/services/${encodeURIComponent(service)}`;
}
