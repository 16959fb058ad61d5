/**
 * Decides which replica handles a request. With standing leadership the leader does, and the other
 * replicas forward to it. With on-demand leadership, the replica that receives a request is its
 * gateway (Messina, section 4): it forwards the request to the leader, or becomes leader itself if
 * there is none. The gateway serves reads without a leader, after collecting the other replicas'
 * reports. A replica without a quorum serves the requests that need no log, in both modes.
 */
import { Condition } from '../../async/condition.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { TokenBucket } from '../../core/base/token-bucket.ts';
import type { ErrorCode } from '../../core/model/errors.ts';
import type { LeadershipMode } from '../../core/model/views/replicas.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { LeaderAddress, ReplicaId } from '../../core/raft/membership.ts';
import type { Clock } from '../../ports/clock.ts';

/**
 * How long a request waits for a leader. This allows for several elections, including the back-off
 * when several gateways campaign at once.
 */
const LEAD_TIMEOUT_MS = 8_000;
const ELECTION_TIMEOUT_MS = 1_000;
const REPORTS_TIMEOUT_MS = 300;
/** While a follower has open streams, it asks the other replicas for reports this often. */
const REPORTS_INTERVAL_MS = 1_000;

/** A request, independent of its transport. The router calls one of its three methods. */
export interface RoutedRequest {
  /** Whether the request is served from the state, without a log entry. A dry run is a read. */
  readonly isRead: boolean;
  /** Whether the request is a read that may be served without a leader. This excludes dry runs. */
  readonly isQuery: boolean;
  /** Whether this replica can carry out the request without a quorum, as with a shell. */
  readonly needsNoLog: boolean;
  /** The node whose usage history is requested, or null for any other request. */
  readonly usageOf: string | null;
  /** Whether the request came over a connection that this replica has dialled to its parent. */
  readonly isFromParent: boolean;
  /** Whether this replica knows the sender as a user, a child or another replica. */
  isSenderKnown(): boolean;
  /** Whether the sender has stopped waiting for the response. */
  isAborted(): boolean;
  serve(): void;
  forward(to: LeaderAddress): void;
  refuse(code: ErrorCode): void;
}

/** The parts of a replicated group that routing needs. */
export interface RoutingGroup {
  readonly log: {
    readonly connected: ReadonlySet<ReplicaId>;
    confirmRead(): Promise<boolean>;
    wantLeadership(): void;
    requestReports(): void;
  };
  /** The current leader, or null if it is unknown or is this replica. */
  readonly leader: LeaderAddress | null;
  /** The voters except this replica, the leader first. */
  readonly otherVoters: readonly LeaderAddress[];
  readonly isVoter: boolean;
  /** Whether this replica reaches enough voters for an election. */
  readonly hasQuorum: boolean;
  /** The names of the replicas that this one is connected with. */
  readonly connected: readonly string[];
  replicaNamed(name: string): LeaderAddress | null;
}

export interface RequestRouterComponents {
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'leads' | 'preferredLeader' | 'viaOf'>;
  readonly group: RoutingGroup;
  readonly openStreams: () => number;
}

/** The replica that handles requests while this one is not the leader. Null if unknown. */
export function knownLeader(
  { preferredLeader }: Pick<Orchestrator, 'preferredLeader'>,
  group: Pick<RoutingGroup, 'leader' | 'replicaNamed'>,
): LeaderAddress | null {
  return group.leader ?? (preferredLeader === null ? null : group.replicaNamed(preferredLeader));
}

export class RequestRouter {
  readonly #components: RequestRouterComponents;
  readonly #leadership: LeadershipMode;
  /** Notified when the leader, the members or the reports of the other replicas change. */
  readonly #groupCondition = new Condition();
  /** The replicas whose reports have been requested and have not arrived. */
  #missingReports = new Set<string>();
  #cancelRequests: (() => void) | null = null;
  /** Limits the elections that requests of unknown senders cause. */
  readonly #unknownSenders: TokenBucket;

  constructor(components: RequestRouterComponents, leadership: LeadershipMode) {
    this.#components = components;
    this.#leadership = leadership;
    this.#unknownSenders = new TokenBucket({
      burst: limits.unauthenticatedWakes,
      oneEachMs: limits.unauthenticatedWakeEachMs,
      nowMs: components.clock.elapsedMs(),
    });
  }

  /** Must be called when the leader, the members or the connections have changed. */
  groupChanged(): void {
    this.#groupCondition.notifyAll();
  }

  peerReported(replica: string): void {
    this.#missingReports.delete(replica);
    if (this.#missingReports.size === 0) this.#groupCondition.notifyAll();
  }

  close(): void {
    this.#cancelRequests?.();
    this.#groupCondition.notifyAll();
  }

  /** Resolves once the request has been served, forwarded or refused, or its sender has left. */
  async route(request: RoutedRequest): Promise<void> {
    const { core, group } = this.#components;
    const node = this.#leadership === 'on-demand' ? request.usageOf : null;
    if (node !== null) await this.#serveUsage(node, request);
    else if (!core.leads) await this.#routeWithoutLeading(request);
    // Confirm the leadership before a read, because another replica may have been elected and
    // committed more entries. A write needs no confirmation, because its commit would fail in that
    // case.
    else if (!request.isRead || (await group.log.confirmRead())) request.serve();
    else await this.#routeUnconfirmed(request);
  }

  /**
   * Serves a request for a node's usage history. With on-demand leadership, each replica keeps the
   * history of the nodes connected to it. For other nodes it has only what their replicas have
   * reported, which must suffice for requests from the parent.
   */
  async #serveUsage(node: string, request: RoutedRequest): Promise<void> {
    const { core, group } = this.#components;
    if (!core.leads && this.#isKnown(request)) await this.collectReports();
    const other = group.replicaNamed(core.viaOf(node) ?? '');
    if (other && !request.isFromParent) this.#forward(request, other);
    else request.serve();
  }

  async #routeUnconfirmed(request: RoutedRequest): Promise<void> {
    if (!this.#components.core.leads) await this.#routeWithoutLeading(request);
    else request.refuse('not_leading'); // the log has failed or is closed
  }

  async #routeWithoutLeading(request: RoutedRequest): Promise<void> {
    const { core, group } = this.#components;
    const other = knownLeader(core, group);
    if (this.#leadership === 'standing') group.log.wantLeadership(); // raft/wake-restores-timeout
    if (other) this.#forward(request, other);
    else if (this.#leadership === 'standing') await this.#serveAfterElection(request);
    else await this.#serveOnDemand(request);
  }

  /**
   * Forwards the request to another replica. Requests from the parent are refused instead, because
   * they carry no token that the other replica could check.
   */
  #forward(request: RoutedRequest, to: LeaderAddress): void {
    if (request.isFromParent) request.refuse('not_leading');
    else request.forward(to);
  }

  /**
   * Holds a request that arrives during an election until the election is over, which normally
   * takes little time.
   */
  async #serveAfterElection(request: RoutedRequest): Promise<void> {
    const { group } = this.#components;
    if (group.hasQuorum) await this.#untilLeader(ELECTION_TIMEOUT_MS);
    if (request.isAborted()) return;
    if (this.#hasLeader()) await this.route(request);
    else if (group.hasQuorum) request.refuse('not_leading');
    else if (request.needsNoLog) request.serve();
    else request.refuse('no_quorum');
  }

  async #serveOnDemand(request: RoutedRequest): Promise<void> {
    const { clock, core, group } = this.#components;
    const isKnown = this.#isKnown(request);
    if (request.isQuery || (request.needsNoLog && !group.hasQuorum)) {
      if (isKnown) await this.collectReports();
      request.serve();
      this.#requestReportsWhileStreaming();
      return;
    }
    // An unknown sender may still be legitimate: a new token may not have reached this replica yet,
    // and a joining node has its token in the body.
    if (!isKnown && !this.#unknownSenders.take(clock.elapsedMs())) {
      request.refuse('unavailable');
      return;
    }
    // A learner cannot lead, so it forwards to a voter.
    const voter = group.isVoter
      ? null
      : group.otherVoters.find(({ id }) => group.log.connected.has(id));
    if (voter) {
      this.#forward(request, voter);
      return;
    }
    await this.ensureLeader();
    if (core.leads) request.serve();
    else if (group.leader) this.#forward(request, group.leader);
    else request.refuse('no_quorum');
  }

  #isKnown(request: RoutedRequest): boolean {
    return request.isFromParent || request.isSenderKnown();
  }

  /**
   * With on-demand leadership, makes this replica the leader if there is none. Gives up after a
   * timeout.
   */
  ensureLeader(): Promise<void> {
    if (!this.#hasLeader()) this.#components.group.log.wantLeadership();
    return this.#untilLeader(LEAD_TIMEOUT_MS);
  }

  #hasLeader(): boolean {
    return this.#components.core.leads || this.#components.group.leader !== null;
  }

  #untilLeader(timeoutMs: number): Promise<void> {
    const { clock } = this.#components;
    return this.#groupCondition.waitUntil(clock, timeoutMs, () => this.#hasLeader());
  }

  /**
   * With on-demand leadership, resolves when all connected replicas have reported, or after a
   * timeout.
   */
  collectReports(): Promise<void> {
    const { clock, group } = this.#components;
    this.#missingReports = new Set(group.connected);
    group.log.requestReports();
    const isComplete = () => this.#missingReports.size === 0;
    return this.#groupCondition.waitUntil(clock, REPORTS_TIMEOUT_MS, isComplete);
  }

  #requestReportsWhileStreaming(): void {
    const { clock, openStreams, core, group } = this.#components;
    if (this.#cancelRequests !== null) return;
    this.#cancelRequests = clock.startTimer(REPORTS_INTERVAL_MS, () => {
      this.#cancelRequests = null;
      if (openStreams() === 0) return;
      if (!core.leads) group.log.requestReports();
      this.#requestReportsWhileStreaming();
    });
  }
}
