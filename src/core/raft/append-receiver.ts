/**
 * Replication as a follower does it (section 5.3): compares its log with the leader's, replaces
 * entries that differ, and acknowledges. log-replication.ts is the other side.
 *
 * A message names the entry before its own entries. The follower accepts it only if its log has
 * the same entry there: then both logs agree up to that entry. The first table has the term of each
 * entry.
 *
 *   index      1 2 3 4 5
 *   leader     1 1 2 3 3
 *   follower   1 1 2 2
 *
 *   message                             response
 *   previous 4 (term 3), entry 5        rejected: entry 4 has term 2 here
 *   previous 3 (term 2), entries 4, 5   accepted: entry 4 is replaced, entry 5 appended
 *
 * `findConflictByTerm` shows how the leader chooses the second message.
 */
import type { Elections } from './elections.ts';
import type { ReplicaId } from './membership.ts';
import type { MembershipChanges } from './membership-changes.ts';
import type { RaftEntry, RaftMessageOf } from './messages.ts';
import type { Quiescence } from './quiescence.ts';
import type { ReplicaState } from './replica-state.ts';

export interface AppendReceiverComponents {
  readonly replica: ReplicaState;
  readonly elections: Elections;
  readonly membershipChanges: MembershipChanges;
  readonly quiescence: Quiescence;
}

export class AppendReceiver {
  readonly #replica: ReplicaState;
  readonly #elections: Elections;
  readonly #membershipChanges: MembershipChanges;
  readonly #quiescence: Quiescence;

  constructor({ replica, elections, membershipChanges, quiescence }: AppendReceiverComponents) {
    this.#replica = replica;
    this.#elections = elections;
    this.#membershipChanges = membershipChanges;
    this.#quiescence = quiescence;
  }

  appendReceived(from: ReplicaId, message: RaftMessageOf<'append'>): void {
    const replica = this.#replica;
    const { log } = replica;
    const { previousIndex, previousTerm, entries } = message;
    // An idle follower keeps the election timeout from before the group became idle, and uses it
    // when it next needs the leader.
    if (message.quiesce && replica.init.leadership === 'standing')
      replica.idleness.begin(replica.nowMs);
    else {
      replica.idleness.end(replica.nowMs);
      replica.electionTimeout.set(message.electionTimeoutMs, replica.nowMs);
    }
    if (previousIndex < log.firstIndex - 1 || log.termAt(previousIndex) !== previousTerm) {
      this.#respondWithoutAppending(from, message);
      this.#elections.setTimer();
      return;
    }
    const last = previousIndex + entries.length;
    // Find the first entry that this log lacks. Committed entries are skipped, because they match
    // the leader's even if they have been compacted here.
    const firstNew = entries.find(
      ({ index, term }) => log.termAt(index) !== term && index > replica.commit,
    );
    if (firstNew) {
      if (firstNew.index <= log.lastIndex) this.#truncateFrom(firstNew.index);
      this.#append(entries.slice(firstNew.index - previousIndex - 1));
    }
    // Commit no further than `last`, because this log may continue with entries that the leader
    // does not have.
    replica.commit = Math.max(replica.commit, Math.min(message.commit, last));
    this.#respond(from, message, true, last);
    // A replica that lacks entries does not quiesce. Its election timer fires, and its vote request
    // starts the timers of the others.
    const isComplete = message.quiesce && log.lastIndex >= message.commit;
    if (isComplete && replica.init.leadership === 'on-demand') this.#quiescence.quiesce(from);
    else this.#elections.setTimer();
    // If this follower needed the leader recently, query the leader, because it may fail right
    // after this heartbeat while a client is waiting here (raft/wake-restores-timeout).
    if (replica.nowMs - replica.activeAtMs < replica.electionTimeout.ms)
      this.#elections.askIdleLeader();
  }

  #append(entries: readonly RaftEntry[]): void {
    this.#replica.append(entries);
    this.#membershipChanges.entriesAppended(entries);
  }

  #truncateFrom(index: number): void {
    this.#replica.truncateFrom(index);
    this.#membershipChanges.entriesTruncated(index);
  }

  /**
   * Responds to an append whose previous entry is missing or different here. If that entry is at or
   * before the commit index, the commit index is acknowledged, because every later leader has all
   * committed entries. Otherwise the append is rejected.
   */
  #respondWithoutAppending(to: ReplicaId, message: RaftMessageOf<'append'>): void {
    const { commit, log } = this.#replica;
    if (message.previousIndex <= commit) this.#respond(to, message, true, commit);
    else this.#respond(to, message, false, Math.min(message.previousIndex, log.lastIndex));
  }

  /**
   * Rejects a message from the leader of an earlier term. The response carries the new term, which
   * makes the sender step down.
   */
  rejectOldTerm(to: ReplicaId, message: RaftMessageOf<'append' | 'snapshotPiece'>): void {
    const sentAtMs = this.#replica.nowMs;
    const request =
      message.type === 'append'
        ? message
        : { previousIndex: 0, previousTerm: 0, round: 0, sentAtMs };
    this.#respond(to, request, false, 0);
  }

  /**
   * Sends an append response. On success, `index` is the last index at which both logs agree. On
   * rejection, it is the last index at which they might agree.
   */
  #respond(
    to: ReplicaId,
    request: Pick<RaftMessageOf<'append'>, 'previousIndex' | 'previousTerm' | 'round' | 'sentAtMs'>,
    success: boolean,
    index: number,
  ): void {
    const { log, writes, term } = this.#replica;
    const hint = success ? index : log.findConflictByTerm(index, request.previousTerm);
    // Entries that are already durable need not wait for a later write, which is why heartbeats are
    // answered immediately.
    const after = success && index <= writes.durableIndex ? 0 : writes.current;
    this.#replica.send(
      to,
      {
        type: 'appendResponse',
        term,
        success,
        previousIndex: request.previousIndex,
        index: hint,
        hintTerm: log.termAt(hint) ?? 0,
        round: request.round,
        sentAtMs: request.sentAtMs,
      },
      after,
    );
  }
}
