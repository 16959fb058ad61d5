/**
 * Decides which replica answers a request, as src/server/orchestrator/request-router.ts does for
 * HTTP: the leader. On demand, a replica without a leader becomes the leader itself.
 */
import { Condition } from '../../async/condition.ts';
import { refused } from '../../core/base/result.ts';
import type { ErrorCode } from '../../core/model/errors.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { LeadershipMode } from '../../core/model/views/replicas.ts';
import type { RequestAnswer } from '../../core/orchestrator/state/changes.ts';
import type { Membership, Replica, ReplicaId } from '../../core/raft/membership.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import type { RaftLog } from '../../drivers/replica/raft-log.ts';
import type { Clock } from '../../ports/clock.ts';

/** How long a request waits for a leader. */
const LEADER_WITHIN_MS = 8_000;
/** A learner forwards to a voter, which may have to forward once more. */
const HOPS_MAX = 2;

export interface ForwardedRequest {
  readonly request: ClientRequest;
  readonly key: string;
  /** The replicas that have forwarded it. */
  readonly by: readonly ReplicaId[];
}

export interface GatewayComponents {
  readonly self: ReplicaId;
  readonly clock: Clock;
  readonly driver: OrchestratorDriver;
  readonly log: RaftLog;
  readonly membership: () => Membership;
  readonly forward: (to: ReplicaId, request: ForwardedRequest) => Promise<RequestAnswer>;
}

export class Gateway {
  readonly #components: GatewayComponents;
  readonly #leadership: LeadershipMode;
  readonly #groupCondition = new Condition();

  constructor(components: GatewayComponents, leadership: LeadershipMode) {
    this.#components = components;
    this.#leadership = leadership;
  }

  async answer(request: ForwardedRequest): Promise<RequestAnswer> {
    const { driver, membership } = this.#components;
    if (driver.core.leads) return await driver.submit(request.request, request.key);
    const other =
      this.leader() ?? membership().find(({ name }) => name === driver.core.preferredLeader);
    if (other) return await this.#forward(other, request);
    if (this.#leadership === 'standing') return refusal('not_leading');
    return await this.#answerOnDemand(request);
  }

  /** Null if no leader is known, or if this replica is the leader. */
  leader(): Replica | null {
    const { self, log, membership } = this.#components;
    const leader = log.status?.leader ?? null;
    return leader === self ? null : (membership().find(({ id }) => id === leader) ?? null);
  }

  /** Checks the waiting requests after a change of the leader or of the members. */
  groupChanged(): void {
    this.#groupCondition.notifyAll();
  }

  async #answerOnDemand(request: ForwardedRequest): Promise<RequestAnswer> {
    const { self, clock, driver, log, membership } = this.#components;
    const voters = membership().filter(({ role }) => role === 'voter');
    const voter = voters.find(({ id }) => id !== self && log.connected.has(id));
    if (voter && !voters.some(({ id }) => id === self)) return await this.#forward(voter, request);
    log.wantLeadership();
    await this.#groupCondition.waitUntil(
      clock,
      LEADER_WITHIN_MS,
      () => driver.core.leads || this.leader() !== null,
    );
    if (driver.core.leads) return await driver.submit(request.request, request.key);
    const leader = this.leader();
    return leader ? await this.#forward(leader, request) : refusal('no_quorum');
  }

  #forward(to: Replica, request: ForwardedRequest): Promise<RequestAnswer> {
    const { self, forward } = this.#components;
    if (request.by.length >= HOPS_MAX || request.by.includes(self))
      return Promise.resolve(refusal('not_leading'));
    return forward(to.id, { ...request, by: [...request.by, self] });
  }
}

export function refusal(code: ErrorCode): RequestAnswer {
  return refused({ code, what: '', details: [] });
}

/** Whether the client has to repeat the request, possibly to another replica. */
export function isRetryable(answer: RequestAnswer): boolean {
  return !answer.ok && ['unavailable', 'not_leading', 'no_quorum'].includes(answer.error.code);
}
