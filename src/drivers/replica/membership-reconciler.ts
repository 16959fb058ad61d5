/**
 * While this replica leads, moves the group's membership towards the desired one, one step at a
 * time. nextGroupStep decides the step. If none is possible yet, for example because a learner is
 * still catching up, the reconciler retries after a back-off. It does nothing while the group is as
 * desired.
 */
import { Condition } from '../../async/condition.ts';
import { backOffMs } from '../../core/base/back-off.ts';
import { canShareLog, FIRST_GROUP_VERSION } from '../../core/model/protocol-version.ts';
import type { ReplicaRecord } from '../../core/model/views/replicas.ts';
import {
  isVoter,
  type Membership,
  type MembershipChange,
  type ReplicaId,
  votersOf,
} from '../../core/raft/membership.ts';
import { type GroupState, nextGroupStep } from '../../core/raft/next-group-step.ts';
import type { Clock } from '../../ports/clock.ts';
import type { RaftLog } from './raft-log.ts';

/** How long a leader waits for its successor, which is enough for a few elections. */
const HAND_OVER_MS = 1_000;
/** The initial back-off before a retry. It doubles each time up to the maximum. */
const PAUSE_MS = 100;
const PAUSE_MAX_MS = 10_000;

export interface MembershipReconcilerComponents {
  readonly clock: Clock;
  readonly log: Pick<
    RaftLog,
    'status' | 'connected' | 'changeMembership' | 'transferTo' | 'wantLeadership'
  >;
  readonly desired: () => Iterable<ReplicaRecord>;
  /**
   * Whether the replica has what a voter needs besides the log, such as artifacts
   * (artifacts/stored-on-majority).
   */
  readonly prepareVoter: (id: ReplicaId) => Promise<boolean>;
  readonly hasVoterCertificate: (id: ReplicaId) => boolean;
  readonly onEvent: (message: string, details: Readonly<Record<string, string>>) => void;
}

export class MembershipReconciler {
  readonly #components: MembershipReconcilerComponents;
  readonly #self: ReplicaId;
  #isBusy = false;
  #isClosed = false;
  #attempts = 0;
  #cancelTimer: () => void = () => undefined;
  readonly #groupCondition = new Condition();

  constructor(components: MembershipReconcilerComponents, self: ReplicaId) {
    this.#components = components;
    this.#self = self;
  }

  /** Must be called whenever the desired replicas, the members or the leader may have changed. */
  changed(): void {
    this.#groupCondition.notifyAll();
    this.#attempts = 0;
    this.#reconcile();
  }

  /**
   * Transfers the leadership before this replica stops. Resolves once another replica leads, or
   * after a time limit.
   */
  async handOver(): Promise<void> {
    const now = this.#groupState();
    if (now === null) return;
    const { connected } = this.#components.log;
    const matchOf = (id: ReplicaId) => now.matchIndices.get(id) ?? 0;
    const transferCandidates = votersOf(now.membership).filter((id) => connected.has(id));
    const [to] = transferCandidates.sort((a, b) => matchOf(b) - matchOf(a));
    if (to !== undefined) await this.#handOverTo(to);
  }

  #reconcile(): void {
    if (this.#isBusy || this.#isClosed) return;
    this.#cancelTimer();
    const now = this.#groupState();
    if (now === null) {
      this.#leadIfQuiesced();
      return;
    }
    const step = nextGroupStep(this.#listAttainable(now.membership), now);
    if (step !== null) void this.#takeStep(step, now.membership.length === 1);
    else if (!this.#isAsDesired(now.membership)) this.#reconcileLater();
  }

  /**
   * A promotion waits for a voter's certificate (ADR 0014), and for a version that cannot return to
   * another data format after its trial. It must not hold up other steps.
   */
  #listAttainable(membership: Membership): ReplicaRecord[] {
    const { desired, hasVoterCertificate } = this.#components;
    const mayVote = ({ id, protocol = FIRST_GROUP_VERSION }: ReplicaRecord) =>
      isVoter(membership, id) || (hasVoterCertificate(id) && canShareLog(protocol));
    return [...desired()].map((one) => (mayVote(one) ? one : { ...one, role: 'learner' }));
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
  }

  async #takeStep(
    step: NonNullable<ReturnType<typeof nextGroupStep>>,
    isAlone: boolean,
  ): Promise<void> {
    const { log, onEvent } = this.#components;
    this.#isBusy = true;
    if (step.type === 'transfer') await this.#handOverTo(step.to);
    else if (!(await this.#mustWait(step.change))) {
      const refusal = await log.changeMembership(step.change);
      // Emit no event when a lone replica records its own address, which it does at startup.
      const isNews = !isAlone || step.change.do !== 'setUrl';
      if (refusal === null && isNews)
        onEvent('group membership changed', { change: describe(step.change) });
    }
    this.#isBusy = false;
    this.#reconcileLater();
  }

  async #mustWait(change: MembershipChange): Promise<boolean> {
    if (change.do !== 'setRole' || change.role !== 'voter') return false;
    const prepared = this.#components.prepareVoter(change.id);
    this.#keepLeading();
    return !(await prepared.finally(() => this.#cancelTimer()));
  }

  /**
   * Keeps a group with leadership on demand from quiescing. Over a slow or relayed link, preparing
   * a voter can outlast the quiet period every time, and the promotion would never find a leader.
   */
  #keepLeading(): void {
    const { clock, log } = this.#components;
    this.#cancelTimer = clock.startTimer(PAUSE_MS, () => {
      if (log.status?.role === 'leader') log.wantLeadership();
      this.#keepLeading();
    });
  }

  async #handOverTo(to: ReplicaId): Promise<void> {
    const { clock, log, onEvent } = this.#components;
    onEvent('transferring leadership', { to });
    log.transferTo(to);
    await this.#groupCondition.waitUntil(
      clock,
      HAND_OVER_MS,
      () => log.status?.role !== 'leader' && (log.status?.leader ?? null) !== null,
    );
  }

  #reconcileLater(): void {
    this.#cancelTimer();
    if (this.#isClosed) return;
    const pauseMs = backOffMs(this.#attempts, PAUSE_MS, PAUSE_MAX_MS);
    this.#attempts += 1;
    this.#cancelTimer = this.#components.clock.startTimer(pauseMs, () => this.#reconcile());
  }

  /**
   * With leadership on demand, a quiesced group has no leader to take the next step, so a replica
   * that sees a pending step becomes leader.
   */
  #leadIfQuiesced(): void {
    const { log } = this.#components;
    const status = log.status;
    if (!status?.isQuiesced || this.#isAsDesired(status.membership)) return;
    log.wantLeadership();
    this.#reconcileLater();
  }

  /** Returns the group's state as the leader sees it, or null if this replica is not the leader. */
  #groupState(): GroupState | null {
    const status = this.#components.log.status;
    if (status?.role !== 'leader') return null;
    const { membership, matchIndices, commit } = status;
    return { self: this.#self, membership, matchIndices, commit };
  }

  #isAsDesired(membership: Membership): boolean {
    const desired = [...this.#components.desired()];
    return (
      desired.length === membership.length &&
      desired.every(({ id, url, role }) =>
        membership.some((one) => one.id === id && one.url === url && one.role === role),
      )
    );
  }
}

function describe(change: Parameters<RaftLog['changeMembership']>[0]): string {
  if (change.do === 'add') return `${change.replica.name} added as a ${change.replica.role}`;
  if (change.do === 'setRole') return `${change.id} is a ${change.role}`;
  return change.do === 'remove' ? `${change.id} removed` : `${change.id} is at ${change.url}`;
}
