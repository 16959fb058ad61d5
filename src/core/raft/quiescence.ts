/**
 * Leadership on demand (ADR 0011). A leader that has had nothing to decide for a while quiesces the
 * group: its last heartbeat tells the followers to stop their election timers, and no replica sends
 * messages until a replica has something to decide.
 *
 * The group also quiesces without followers that are down or slow. None of them is left behind. A
 * voter that lacks entries does not quiesce: it campaigns, which starts the timers of the others. A
 * learner cannot campaign, so the replica that quiesced the group leads again once it is reachable.
 */
import type { Elections } from './elections.ts';
import type { LeadershipTransfer } from './leadership-transfer.ts';
import type { LogReplication } from './log-replication.ts';
import type { ReplicaId } from './membership.ts';
import type { Reads } from './reads.ts';
import type { ReplicaState } from './replica-state.ts';

export interface QuiescenceComponents {
  readonly replica: ReplicaState;
  readonly elections: Elections;
  readonly replication: LogReplication;
  readonly transfer: LeadershipTransfer;
  readonly reads: Reads;
}

export class Quiescence {
  readonly #replica: ReplicaState;
  readonly #elections: Elections;
  readonly #replication: LogReplication;
  readonly #transfer: LeadershipTransfer;
  readonly #reads: Reads;
  /** The followers that lacked entries when this leader quiesced the group. */
  #lagging: ReadonlySet<ReplicaId> = new Set();

  constructor({ replica, elections, replication, transfer, reads }: QuiescenceComponents) {
    this.#replica = replica;
    this.#elections = elections;
    this.#replication = replication;
    this.#transfer = transfer;
    this.#reads = reads;
  }

  /** Called when this replica has something to decide. */
  leadershipWanted(): void {
    const { isQuiesced, role, nowMs } = this.#replica;
    // If the group has no leader and is not quiesced, an election timer is already running, and
    // campaigning early would split the votes.
    if (isQuiesced) this.#elections.campaign('real');
    else if (role === 'leader') this.#replica.activeAtMs = nowMs;
  }

  /** Quiesces the group if it is idle and every active follower has the whole log. */
  quiesceIfIdle(): void {
    const { init, progress, log, nowMs, activeAtMs } = this.#replica;
    if (init.leadership !== 'on-demand' || nowMs - activeAtMs < init.quietMs) return;
    if (this.#hasWork()) return;
    const lagging = [...progress].filter(([, { match }]) => match < log.lastIndex);
    if (lagging.some(([, { isRecentlyActive }]) => isRecentlyActive)) return;
    this.#replication.sendHeartbeats({ quiesce: true });
    this.#lagging = new Set(lagging.map(([id]) => id));
    this.quiesce(init.id);
  }

  #hasWork(): boolean {
    const { log, commit, writes } = this.#replica;
    return (
      !this.#replication.hasStartedTerm ||
      commit < log.lastIndex ||
      writes.durableIndex < log.lastIndex ||
      this.#transfer.isInProgress ||
      this.#reads.hasPending
    );
  }

  quiesce(leader: ReplicaId): void {
    const { term } = this.#replica;
    this.#elections.becomeFollower(term, null);
    this.#replica.quiesced = { leader, term };
    this.#elections.stopTimer();
  }

  /**
   * Makes this replica the leader again if `replica` was still missing entries when this one
   * quiesced the group, so that it can send them. Called when `replica` becomes reachable.
   */
  leadFor(replica: ReplicaId): void {
    if (this.#replica.isQuiesced && this.#lagging.has(replica)) this.#elections.campaign('real');
  }
}
