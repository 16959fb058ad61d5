/**
 * Replication as a leader does it (sections 5.3 and 5.4): sends entries and heartbeats, evaluates
 * the responses, and commits what a quorum has on disk. append-receiver.ts is the other side.
 */
import { limits } from '../base/limits/limits.ts';
import { Busyness } from './busyness.ts';
import { IDLE_AFTER_MS } from './idleness.ts';
import { isOnlyVoter, type ReplicaId } from './membership.ts';
import type { RaftMessageOf } from './messages.ts';
import type { Progress } from './progress.ts';
import type { Reads } from './reads.ts';
import type { ReplicaState } from './replica-state.ts';
import type { SnapshotSender } from './snapshot-sender.ts';

/**
 * If the election timeout changes by more than this fraction, the leader notifies idle followers.
 */
const TIMEOUT_CHANGE_MAX = 0.1;

/** A heartbeat that is later than this shows that the event loop was blocked. */
const STALL_MIN_MS = 10;

const NO_DATA = new Uint8Array(0);

type AppendContent = Pick<
  RaftMessageOf<'append'>,
  'previousIndex' | 'previousTerm' | 'entries' | 'quiesce'
>;

export class LogReplication {
  readonly #replica: ReplicaState;
  readonly #reads: Reads;
  readonly #snapshotSender: SnapshotSender;
  readonly #busyness: Busyness;
  #heartbeatAtMs = 0;
  #quorumAtMs = 0;
  /** The election timeout when the group became idle. Its followers keep it. */
  #busyTimeoutMs = 0;
  /**
   * With leadership on demand: the deadline for a new leader to append its first entry. Null once
   * it has.
   */
  #termStartAtMs: number | null = null;

  constructor(replica: ReplicaState, reads: Reads, snapshotSender: SnapshotSender) {
    this.#replica = replica;
    this.#reads = reads;
    this.#snapshotSender = snapshotSender;
    this.#busyness = new Busyness(replica.init.electionTimeoutMaxMs);
  }

  /** When a leader next has to act, even if it receives nothing. */
  get wakeAtMs(): number {
    const termStartAtMs = this.#termStartAtMs ?? Number.POSITIVE_INFINITY;
    return Math.min(this.#heartbeatAtMs, this.#quorumAtMs, termStartAtMs);
  }

  /** Whether the first entry of this leader's term is in its log. */
  get hasStartedTerm(): boolean {
    return this.#termStartAtMs === null;
  }

  /** Initializes the state of a new leader, whose election took `electionMs`. */
  begin(electionMs: number): void {
    const { init, log, commit, progress, electionTimeout, nowMs } = this.#replica;
    progress.clear();
    this.#busyness.reset();
    // With leadership on demand, if the whole log is committed, followers are probably up to date,
    // so send entries immediately instead of probing.
    const assumeMatch = init.leadership === 'on-demand' && commit === log.lastIndex;
    this.trackFollowers(log.lastIndex + 1, assumeMatch);
    this.#heartbeatAtMs = nowMs + electionTimeout.heartbeatMs;
    this.#quorumAtMs = nowMs + electionTimeout.ms;
    this.#replica.activeAtMs = nowMs;
    this.#replica.ownTermIndex = log.lastIndex + 1;
    const isStanding = init.leadership === 'standing';
    this.#termStartAtMs = nowMs + (isStanding ? 0 : electionTimeout.termStartDelayMs(electionMs));
  }

  /**
   * Tracks the members of the current membership. `next` is the index from which new followers are
   * probed. A probe carries the entry at `next`, so it is sent once that entry exists.
   */
  trackFollowers(next: number, assumeMatch = false): void {
    const { progress, membership, electionTimeout, nowMs } = this.#replica;
    const expectedRoundTripMs = electionTimeout.expectedRoundTripMs(nowMs);
    progress.setMembers(membership, { next, assumeMatch, expectedRoundTripMs, nowMs });
  }

  appendNoOpIfDue(): void {
    if (this.#termStartAtMs === null) return;
    const { nowMs, progress } = this.#replica;
    if (nowMs >= this.#termStartAtMs || progress.isEmpty || this.#reads.hasPending)
      this.appendNoOp();
  }

  /**
   * Appends the first entry of the leader's term, with which it commits the entries of earlier
   * terms (raft/commit-own-term). With leadership on demand, the leader delays this entry until the
   * remaining votes arrive, as much time has passed again as the quorum took, or there is a
   * proposal. The proposal then shares one message and one sync with the first entry.
   */
  appendNoOp(): void {
    if (this.#termStartAtMs === null) return;
    this.#termStartAtMs = null;
    const { ownTermIndex: index, term } = this.#replica;
    this.#replica.append([{ index, term, kind: 'blank', data: NO_DATA }]);
  }

  /**
   * raft/commit-own-term: a leader never commits entries of earlier terms by counting replicas.
   * Figure 8 of the paper shows why. The table has the term of each entry. S1 leads term 4, and has
   * just copied entry 2 to a majority:
   *
   *   index   1 2 3
   *   S1      1 2 4
   *   S2      1 2
   *   S3      1 2
   *   S4      1
   *   S5      1 3
   *
   * If S1 fails now, S5 can still win term 5: its last entry has term 3, which is higher than the
   * last term of S2, S3 and S4. S5 would then replace entry 2 everywhere, so S1 must not commit it.
   * Once a majority has entry 3 of term 4, S5 cannot win, and entries 2 and 3 are committed
   * together.
   */
  advanceCommit(): void {
    const { progress, voters, writes, log, commit, term } = this.#replica;
    const reached = progress.replicatedIndex(voters, writes.durableIndex);
    if (reached > commit && log.termAt(reached) === term) this.#replica.commit = reached;
  }

  sendEntries(): void {
    for (const [id, progress] of this.#replica.progress) this.#sendEntriesTo(id, progress);
  }

  #sendEntriesTo(to: ReplicaId, progress: Progress): void {
    const { log } = this.#replica;
    while (progress.canSend && progress.next <= log.lastIndex) {
      const previousIndex = progress.next - 1;
      const previousTerm = log.termAt(previousIndex);
      if (previousTerm === null) {
        this.#snapshotSender.begin(to, progress);
        return;
      }
      const entries = log.slice(progress.next, limits.logBatchEntries, limits.logBatchBytes);
      this.#sendAppend(to, progress, { previousIndex, previousTerm, entries, quiesce: false });
      progress.sent(
        previousIndex + entries.length,
        entries.reduce((sum, { data }) => sum + data.length, 0),
      );
    }
  }

  #sendAppend(to: ReplicaId, progress: Progress, content: AppendContent): void {
    const { previousIndex, previousTerm, entries, quiesce } = content;
    const { term, commit, nowMs, electionTimeout, idleness, init } = this.#replica;
    // Take `match` into account too, or the same commit index would be resent forever. A follower
    // that needs compacted entries is probed at the start of the log, so `previousIndex` does not
    // reflect its progress.
    const known = Math.max(progress.match, previousIndex + entries.length);
    progress.commitSent = Math.max(progress.commitSent, Math.min(commit, known));
    this.#replica.send(to, {
      type: 'append',
      term,
      previousIndex,
      previousTerm,
      entries,
      quiesce: quiesce || idleness.isIdle,
      commit,
      round: this.#reads.round,
      sentAtMs: nowMs,
      electionTimeoutMs: idleness.isIdle ? init.electionTimeoutMaxMs : electionTimeout.ms,
    });
  }

  /**
   * Sends a heartbeat to each follower. It refers to the last index at which both logs agree, so it
   * is never rejected.
   */
  sendHeartbeats(options: { readonly quiesce: boolean }): void {
    for (const [id, progress] of this.#replica.progress)
      this.#sendHeartbeat(id, progress, options.quiesce);
  }

  #sendHeartbeat(to: ReplicaId, progress: Progress, quiesce: boolean): void {
    const previousTerm = this.#replica.log.termAt(progress.match);
    const previousIndex = previousTerm === null ? 0 : progress.match;
    this.#sendAppend(to, progress, {
      previousIndex,
      previousTerm: previousTerm ?? 0,
      entries: [],
      quiesce,
    });
  }

  /**
   * With leadership on demand, sends a new commit index immediately, because the chosen node acts
   * when it learns of the decision. Under standing leadership the next message is soon enough.
   */
  sendCommit(): void {
    const { init, progress: followers, commit } = this.#replica;
    if (init.leadership === 'standing') return;
    for (const [id, progress] of followers)
      if (progress.commitSent < Math.min(commit, progress.match))
        this.#sendHeartbeat(id, progress, false);
  }

  /**
   * The index that a read has to wait for. Null until an entry of the leader's term is committed
   * (dissertation 6.4, step 1): before that, the commit index of a new leader may be lower than
   * that of the last one.
   */
  get readIndex(): number | null {
    const { commit, ownTermIndex } = this.#replica;
    return commit >= ownTermIndex ? commit : null;
  }

  /**
   * Sends heartbeats so that a quorum confirms the waiting reads by echoing the round number. A
   * leader that is the only voter needs no responses.
   */
  confirmReads(): void {
    const { readIndex } = this;
    if (isOnlyVoter(this.#replica.membership, this.#replica.init.id)) {
      this.#reads.confirmAll(readIndex);
      this.#reads.sendResponses();
    } else if (this.#reads.needsRound && readIndex !== null) {
      this.#reads.beginRound(readIndex);
      this.sendHeartbeats({ quiesce: false });
    }
  }

  responseReceived(progress: Progress, message: RaftMessageOf<'appendResponse'>): void {
    const { success, previousIndex, index } = message;
    const { log, commit, nowMs, electionTimeout, voters } = this.#replica;
    progress.isActive = true;
    progress.round = Math.max(progress.round, message.round);
    // An acknowledgement of new entries includes a disk sync, so it does not measure the round
    // trip.
    if (!success || index === previousIndex)
      progress.roundTrip.measured(nowMs - message.sentAtMs, electionTimeout.maxRoundTripMs);
    if (success) {
      // While probing, do not mistake a heartbeat response for the response to the probe.
      const isResponse =
        progress.state !== 'probe' || previousIndex === progress.next - 1 || index > progress.match;
      if (isResponse && index <= log.lastIndex) progress.acknowledged(index, nowMs);
      if (progress.match >= commit) progress.isCatchingUp = false;
    } else if (
      // Ignore a stale rejection, which refers to an index that the leader has since moved away
      // from.
      progress.state !== 'snapshot' &&
      previousIndex > progress.match &&
      previousIndex < progress.next
    )
      progress.probeFrom(log.findConflictByTerm(index, message.hintTerm) + 1, nowMs);
    this.#reads.confirmRound(this.#replica.progress.confirmedRound(voters, this.#reads.round));
    this.#reads.sendResponses();
  }

  /**
   * Runs before each input of a leader. If a heartbeat is overdue, the process was blocked: the
   * responses of followers may be waiting unread, so check-quorum does not count that time
   * (raft/busy-leader-stays). The heartbeat is sent now, because more inputs may precede the timer.
   */
  makeUpForStall(): void {
    const { nowMs, progress } = this.#replica;
    // A single replica has no timer. Its first follower is due a heartbeat at once.
    if (progress.isEmpty) this.#heartbeatAtMs = nowMs;
    const lateMs = nowMs - this.#heartbeatAtMs;
    if (lateMs <= STALL_MIN_MS) return;
    this.#quorumAtMs += lateMs;
    this.#busyness.stalled(lateMs, nowMs);
    this.#growElectionTimeout();
    this.sendHeartbeatsIfDue();
  }

  /**
   * Grows the election timeout for proposed entries of this total size. The messages that carry the
   * entries announce it, so a quorum knows it before any replica is busy applying them.
   */
  expectEntries(bytes: number): void {
    if (this.#replica.progress.isEmpty) return;
    this.#busyness.expectEntries(bytes, this.#replica.nowMs);
    this.#growElectionTimeout();
  }

  /** Like `expectEntries`, for requests that block the leader before they become entries. */
  announceWork(bytes: number): void {
    const { electionTimeout, nowMs, progress } = this.#replica;
    if (progress.isEmpty) return;
    const beforeMs = electionTimeout.ms;
    this.#busyness.expectRequests(bytes, nowMs);
    this.#growElectionTimeout();
    if (electionTimeout.ms > beforeMs) this.sendHeartbeats({ quiesce: false });
  }

  #growElectionTimeout(): void {
    const { electionTimeout, nowMs } = this.#replica;
    const [beforeMs, neededMs] = [electionTimeout.ms, this.#busyness.timeoutMs(nowMs)];
    if (neededMs <= beforeMs) return;
    electionTimeout.set(neededMs, nowMs);
    this.#quorumAtMs += electionTimeout.ms - beforeMs;
  }

  /**
   * Runs check-quorum (dissertation 6.2), once per election timeout. Returns true if the leader has
   * not heard from a quorum and must step down, so that its clients switch to another replica.
   */
  checkForLostQuorum(): boolean {
    const { progress, nowMs, electionTimeout } = this.#replica;
    if (nowMs < this.#quorumAtMs) return false;
    this.#quorumAtMs = nowMs + electionTimeout.ms;
    // An idle leader has sent only one heartbeat, so it tries again before it steps down.
    return !progress.checkQuorum(this.#replica.voters) && !this.endIdleness();
  }

  /** Ends the idle period, and returns whether the group was idle. */
  endIdleness(): boolean {
    const { electionTimeout, idleness, nowMs, role } = this.#replica;
    if (role !== 'leader' || !idleness.end(nowMs)) return false;
    this.#replica.activeAtMs = nowMs;
    this.#heartbeatAtMs = nowMs;
    this.#quorumAtMs = nowMs + electionTimeout.ms;
    return true;
  }

  /**
   * Whether the leader may switch to idle heartbeats. A group on a slow link never does, because
   * its normal heartbeats are already infrequent.
   */
  get #mayIdle(): boolean {
    const { activeAtMs, commit, electionTimeout, idleness, init, log, nowMs } = this.#replica;
    return (
      init.leadership === 'standing' &&
      nowMs - activeAtMs >= IDLE_AFTER_MS &&
      electionTimeout.ms <= idleness.heartbeatMs / 2 &&
      commit === log.lastIndex &&
      [...this.#replica.progress].every(([, one]) => one.match === commit || !one.isRecentlyActive)
    );
  }

  sendHeartbeatsIfDue(): void {
    const { progress: followers, nowMs, electionTimeout, idleness } = this.#replica;
    if (nowMs < this.#heartbeatAtMs) return;
    this.#adaptElectionTimeout();
    if (!idleness.isIdle) this.#busyTimeoutMs = electionTimeout.ms;
    const change = Math.abs(electionTimeout.ms / this.#busyTimeoutMs - 1);
    if (!this.#mayIdle) this.endIdleness();
    else if (change <= TIMEOUT_CHANGE_MAX) idleness.begin(nowMs);
    else idleness.end(nowMs);
    this.#heartbeatAtMs = nowMs + electionTimeout.heartbeatMs;
    this.#quorumAtMs = Math.min(this.#quorumAtMs, nowMs + electionTimeout.ms);
    // The first idle heartbeats come at the usual pace, because one of them may be lost.
    if (idleness.hasLasted(electionTimeout.ms, nowMs))
      this.#heartbeatAtMs = this.#quorumAtMs = nowMs + idleness.heartbeatMs;
    for (const [id, progress] of followers) {
      this.#retryIfOverdue(progress);
      this.#sendHeartbeat(id, progress, false);
    }
  }

  /**
   * The election timeout follows the round trip to the nearest quorum. As long as a quorum hears
   * the leader, no other replica can be elected, however slow the others are. The timeout shrinks
   * only with a heartbeat, which announces it to the followers (raft/heartbeat-within-timeout).
   */
  #adaptElectionTimeout(): void {
    const { progress, voters, nowMs, electionTimeout } = this.#replica;
    const roundTripMs = progress.quorumRoundTripMs(voters, nowMs);
    if (roundTripMs !== null)
      electionTimeout.adaptTo(roundTripMs, nowMs, this.#busyness.timeoutMs(nowMs));
  }

  #retryIfOverdue(progress: Progress): void {
    const { log, nowMs, electionTimeout } = this.#replica;
    const timeoutMs = electionTimeout.responseTimeoutMs(progress.roundTrip.ms);
    if (progress.hasInflights && progress.isOverdue(nowMs, timeoutMs)) progress.retry(nowMs);
    // The last response may have been lost. Keep asking until the follower is known to have the
    // whole log.
    const isIdle = !progress.hasInflights && progress.next > log.lastIndex;
    if (isIdle && progress.match < log.lastIndex) progress.probeFrom(log.lastIndex, nowMs);
  }
}
