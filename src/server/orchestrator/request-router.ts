/**
 * Decides which replica handles a request. With standing leadership the leader does, and the other
 * replicas forward to it. With on-demand leadership, the replica that receives a request is its
 * gateway (Messina, section 4): it forwards the request to the leader, or becomes leader itself if
 * there is none. The gateway serves reads without a leader, after collecting the other replicas'
 * reports.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  type LeaderAddress,
  type LeaderForwarding,
  refuse,
} from '../../adapters/tls/leader-forwarding.ts';
import { Condition } from '../../async/condition.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { TokenBucket } from '../../core/base/token-bucket.ts';
import type { LeadershipMode } from '../../core/model/views/replicas.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { Clock } from '../../ports/clock.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';

/** Each replica serves these paths itself, with or without a leader. */
const LOCAL_PATHS = new Set([
  '/v1/health',
  '/v1/ca',
  '/v1/login',
  '/v1/renew',
  '/v1/replicas',
  '/v1/replicas/renew',
  '/v1/replicas/secrets',
  '/v1/replicas/upgrade',
  '/openapi.json',
]);
/**
 * Artifact files are also served locally. Children and other replicas fetch them with their
 * certificates.
 */
const BLOB_PATH = /^\/v1\/(?:children|replicas)\/blobs(?:\/|$)/;
/** With on-demand leadership, the replica to which the node is connected serves these paths. */
const USAGE_PATH = /^\/v1\/(?:nodes\/([^/]+)\/usage|readings\/nodes\/([^/]+))$/;
/**
 * Long enough for several elections, including the back-off if several gateways want to lead at
 * once.
 */
const LEAD_TIMEOUT_MS = 8_000;
const ELECTION_TIMEOUT_MS = 1_000;
const REPORTS_TIMEOUT_MS = 300;
/** While a follower has open streams, it asks the other replicas for reports this often. */
const REPORTS_INTERVAL_MS = 1_000;

export interface RequestRouterComponents {
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'leads' | 'preferredLeader' | 'viaOf'>;
  readonly group: ReplicatedGroup;
  readonly forwarding: LeaderForwarding;
  readonly handler: (request: IncomingMessage, response: ServerResponse) => void;
  readonly openStreams: () => number;
  /** Whether this replica knows the sender as a user, a child or another replica. */
  readonly isKnown: (request: IncomingMessage) => boolean;
  /** Whether the request came over a connection that this replica has dialled to its parent. */
  readonly isParent: (request: IncomingMessage) => boolean;
  /** An exception here is a defect. It fails only the one request. */
  readonly onDefect: (error: unknown, where: string) => void;
}

/** The replica that handles requests while this one is not the leader. Null if unknown. */
export function knownLeader(
  { preferredLeader }: Pick<Orchestrator, 'preferredLeader'>,
  group: Pick<ReplicatedGroup, 'leader' | 'replicaNamed'>,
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
  /** This replica, or the URL of another one. */
  #leader = '';

  constructor(components: RequestRouterComponents, leadership: LeadershipMode) {
    this.#components = components;
    this.#leadership = leadership;
    this.#unknownSenders = new TokenBucket({
      burst: limits.unauthenticatedWakes,
      oneEachMs: limits.unauthenticatedWakeEachMs,
      nowMs: components.clock.elapsedMs(),
    });
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    this.#route(request, response).catch((error: unknown) => {
      this.#components.onDefect(error, `routing a ${request.method} request`);
      if (response.headersSent) response.destroy();
      else refuse(response, 'internal', null);
    });
  }

  /** Call it when the leader, the members or the connections have changed. */
  groupChanged(): void {
    const { core, group, forwarding } = this.#components;
    this.#groupCondition.notifyAll();
    const leader = core.leads ? 'self' : group.leader ? group.dialUrl(group.leader) : '';
    if (leader !== this.#leader) forwarding.reset();
    this.#leader = leader;
  }

  peerReported(replica: string): void {
    this.#missingReports.delete(replica);
    if (this.#missingReports.size === 0) this.#groupCondition.notifyAll();
  }

  close(): void {
    this.#cancelRequests?.();
    this.#groupCondition.notifyAll();
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { core, group, handler } = this.#components;
    const [path = '', query = ''] = (request.url ?? '').split('?', 2);
    const usage = this.#leadership === 'on-demand' ? USAGE_PATH.exec(path) : null;
    const node = usage?.[1] ?? usage?.[2];
    if (LOCAL_PATHS.has(path) || BLOB_PATH.test(path)) handler(request, response);
    else if (node !== undefined) await this.#serveUsage(node, request, response);
    else if (!core.leads) await this.#routeWithoutLeading(request, response);
    // Another replica may have been elected and committed more entries. A write needs no
    // confirmation, because its commit would fail in that case.
    else if (!isRead(request.method, query) || (await group.log.confirmRead()))
      handler(request, response);
    else await this.#routeUnconfirmed(request, response);
  }

  /**
   * With on-demand leadership, each replica keeps the usage history of the nodes connected to it.
   * For other nodes it only has what their replicas have reported, which must suffice for requests
   * from the parent.
   */
  async #serveUsage(
    node: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { core, group, handler, isParent } = this.#components;
    if (!core.leads && this.#isKnown(request)) await this.collectReports();
    const other = group.replicaNamed(core.viaOf(node) ?? '');
    if (other && !isParent(request)) this.#forward(request, response, other);
    else handler(request, response);
  }

  async #routeUnconfirmed(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!this.#components.core.leads) await this.#routeWithoutLeading(request, response);
    else refuse(response, 'not_leading', null); // the log has failed or is closed
  }

  async #routeWithoutLeading(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { core, group } = this.#components;
    const other = knownLeader(core, group);
    if (this.#leadership === 'standing') group.log.wantLeadership(); // raft/wake-restores-timeout
    if (other) this.#forward(request, response, other);
    else if (this.#leadership === 'standing') await this.#serveAfterElection(request, response);
    else await this.#serveOnDemand(request, response);
  }

  /**
   * Requests of the parent are never forwarded: they have no token that another replica could
   * check.
   */
  #forward(request: IncomingMessage, response: ServerResponse, to: LeaderAddress): void {
    const { forwarding, group, isParent } = this.#components;
    if (isParent(request)) refuse(response, 'not_leading', null);
    else forwarding.forward(request, response, to, group.dialUrl(to));
  }

  /** Elections are short, so a request that arrives during one waits for its end. */
  async #serveAfterElection(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { group } = this.#components;
    if (group.view().quorum) await this.#untilLeader(ELECTION_TIMEOUT_MS);
    if (response.destroyed) return;
    if (this.#hasLeader()) await this.#route(request, response);
    else refuse(response, group.view().quorum ? 'not_leading' : 'no_quorum', null);
  }

  async #serveOnDemand(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { clock, core, group, handler } = this.#components;
    const isKnown = this.#isKnown(request);
    if (request.method === 'GET') {
      if (isKnown) await this.collectReports();
      handler(request, response);
      this.#requestReportsWhileStreaming();
      return;
    }
    // An unknown sender may still be legitimate: a new token may not have reached this replica yet,
    // and a joining node has its token in the body.
    if (!isKnown && !this.#unknownSenders.take(clock.elapsedMs())) {
      refuse(response, 'unavailable', null);
      return;
    }
    // A learner cannot lead, so it forwards to a voter.
    const voter = group.isVoter
      ? null
      : group.otherVoters.find(({ id }) => group.log.connected.has(id));
    if (voter) {
      this.#forward(request, response, voter);
      return;
    }
    await this.ensureLeader();
    if (core.leads) handler(request, response);
    else if (group.leader) this.#forward(request, response, group.leader);
    else refuse(response, 'no_quorum', null);
  }

  #isKnown(request: IncomingMessage): boolean {
    return this.#components.isParent(request) || this.#components.isKnown(request);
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

/** Whether the request is served from the state, without a log entry. */
function isRead(method: string | undefined, query: string): boolean {
  return (
    method === 'GET' || method === 'HEAD' || new URLSearchParams(query).get('dryRun') === 'true'
  );
}
