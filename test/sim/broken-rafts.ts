/**
 * Variants of Raft that each break one rule. If the simulation does not find them, it does not test
 * these rules.
 */
import type { RunName } from '../../src/core/raft/testing/runs.ts';
import type { SourceFault } from './broken-program.ts';

export interface BrokenRaft extends SourceFault {
  /** The rule that the variant breaks. */
  readonly rule: string;
  /** The kind of run that finds the fault, and the error that it reports. */
  readonly run: RunName;
  readonly caught: RegExp;
}

export const BROKEN_RAFTS: Readonly<Record<string, BrokenRaft>> = {
  'sends messages before what they promise is durable': {
    rule: 'raft/durable-before-send: what a message promises is durable before the message leaves',
    file: 'src/core/raft/replica-state.ts',
    find: 'message, after: Math.max(after, this.writes.hardState) }',
    replace: 'message, after: 0 }',
    run: 'anyFault',
    caught: /raft\/durable-before-send/,
  },
  'acknowledges entries before they are durable': {
    rule: 'raft/durable-before-send: a follower acknowledges entries that are on its disk (section 5.3)',
    file: 'src/core/raft/append-receiver.ts',
    find: 'const after = success && index <= writes.durableIndex ? 0 : writes.current;',
    replace: 'const after = 0;',
    run: 'anyFault',
    caught: /raft\/durable-before-send/,
  },
  'counts itself before its own disk has the entry': {
    rule: 'a leader counts itself once the entry is durable (10.2.1)',
    file: 'src/core/raft/log-replication.ts',
    find: 'replicatedIndex(voters, writes.durableIndex)',
    replace: 'replicatedIndex(voters, log.lastIndex)',
    run: 'anyFault',
    seed: 7,
    caught: /quorum:|raft\/durable-before-send/,
  },
  'takes unfinished writes for durable': {
    rule: 'raft/durable-before-send: `persisted` confirms the writes up to its number only',
    file: 'src/core/raft/disk-writes.ts',
    find: 'while (this.#pending[0] && this.#pending[0].write <= write) {',
    replace: 'while (this.#pending[0]) {',
    run: 'anyFault',
    caught: /quorum:|log\/durable-and-ordered/,
  },
  'forgets its vote': {
    rule: 'raft/monotonic-state: one vote in a term, also after a crash (section 5.2)',
    file: 'src/core/raft/replica-state.ts',
    find: `this.#hard = { term, votedFor };
    this.writes.hardStateChanged();`,
    replace: `this.#hard = { term, votedFor };
    if (votedFor === null || votedFor === this.init.id) this.writes.hardStateChanged();`,
    run: 'anyFault',
    caught: /raft\/monotonic-state|raft\/durable-before-send/,
  },
  'forgets its term': {
    rule: 'raft/monotonic-state: the term never goes back, also after a crash',
    file: 'src/core/raft/replica-state.ts',
    find: `this.#hard = { term, votedFor };
    this.writes.hardStateChanged();`,
    replace: `this.#hard = { term, votedFor };
    if (votedFor !== null) this.writes.hardStateChanged();`,
    run: 'anyFault',
    caught: /raft\/monotonic-state|raft\/durable-before-send/,
  },
  'votes for every candidate in a term': {
    rule: 'raft/monotonic-state: one vote in a term (section 5.2)',
    file: 'src/core/raft/elections.ts',
    find: `(votedFor === null || votedFor === from);
    const granted`,
    replace: `true;
    if (hasVote && !message.pre) replica.setTermAndVote(term, null);
    const granted`,
    run: 'anyFault',
    caught: /raft\/monotonic-state|election safety/,
  },
  'votes for candidates that lack committed entries': {
    rule: 'the log of a candidate has to be as complete as the log of the voter (section 5.4.1)',
    file: 'src/core/raft/elections.ts',
    find: 'const granted = !refusesElection && isUpToDate && hasVote;',
    replace: 'const granted = !refusesElection && hasVote;',
    run: 'anyFault',
    seed: 9,
    caught: /leader completeness|raft\/never-truncate-commits|state machine safety/,
  },
  'counts pre-votes as votes': {
    rule: 'a pre-vote elects no leader (9.6)',
    file: 'src/core/raft/elections.ts',
    find: `!pre && message.term === term : pre;
    if (!isExpected) return;
    if (granted && pre && message.term !== term + 1) return;`,
    replace: `true : pre;
    if (!isExpected) return;`,
    run: 'leaderChurn',
    caught: /votes:|election safety/,
  },

  'counts votes of an earlier term': {
    rule: 'a vote is valid in its own term only (section 5.2)',
    file: 'src/core/raft/raft.ts',
    find: 'if (message.term < this.#replica.term && !isPreVote) {',
    replace: `if (message.type === 'voteResponse' && !message.pre) {
      this.#elections.voteResponseReceived(from, { ...message, term: this.#replica.term });
      return;
    }
    if (message.term < this.#replica.term && !isPreVote) {`,
    run: 'leaderChurn',
    seed: 227,
    caught: /votes:|election safety/,
  },
  'elects a leader with half of the voters': {
    rule: 'any two quorums have a replica in common (section 5.2)',
    file: 'src/core/raft/membership.ts',
    find: 'return Math.floor(count / 2) + 1;',
    replace: 'return Math.max(1, Math.ceil(count / 2));',
    run: 'anyFault',
    caught: /election safety|leader completeness|state machine safety/,
  },
  'counts learners as voters': {
    rule: 'learners do not vote (4.2.1)',
    file: 'src/core/raft/membership.ts',
    find: "return membership.filter(({ role }) => role === 'voter').map(({ id }) => id);",
    replace: 'return membership.map(({ id }) => id);',
    run: 'resize',
    caught: /./,
  },
  'commits an entry of an earlier term by counting replicas': {
    rule: 'raft/commit-own-term: a leader counts replicas only for entries of its own term (section 5.4.2, figure 8)',
    file: 'src/core/raft/log-replication.ts',
    find: 'if (reached > commit && log.termAt(reached) === term) this.#replica.commit = reached;',
    replace: 'if (reached > commit) this.#replica.commit = reached;',
    run: 'interruptedLeaders',
    seed: 187,
    caught: /leader completeness|raft\/never-truncate-commits|state machine safety|election safety/,
  },
  'commits entries that the message does not confirm': {
    rule: 'a follower commits up to the last entry of the message (section 5.3)',
    file: 'src/core/raft/append-receiver.ts',
    find: 'Math.min(message.commit, last)',
    replace: 'Math.min(message.commit, log.lastIndex)',
    run: 'leaderChurn',
    seed: 19,
    caught: /raft\/never-truncate-commits|state machine safety/,
  },
  'appends entries without comparing the one before': {
    rule: 'log matching: a follower compares the entry before the new ones (section 5.3)',
    file: 'src/core/raft/append-receiver.ts',
    find: 'log.termAt(previousIndex) !== previousTerm) {',
    replace: 'log.termAt(previousIndex) === null) {',
    run: 'leaderChurn',
    seed: 8,
    caught: /log matching|raft\/never-truncate-commits|state machine safety|takes/,
  },
  'truncates entries that a message does not mention': {
    rule: 'only a conflict truncates the log, and never a late message (section 5.3)',
    file: 'src/core/raft/append-receiver.ts',
    find: '    const firstNew = entries.find(',
    replace: `    if (entries.length > 0 && last < log.lastIndex && last >= replica.commit) this.#truncateFrom(last + 1);
    const firstNew = entries.find(`,
    run: 'anyFault',
    caught: /raft\/never-truncate-commits|quorum:|has written/,
  },
  'delivers entries before its own disk has them': {
    rule: 'log/durable-and-ordered: an entry is delivered once it is durable',
    file: 'src/core/raft/raft.ts',
    find: 'const last = Math.min(replica.commit, replica.writes.durableIndex);',
    replace: 'const last = replica.commit;',
    run: 'anyFault',
    caught: /log\/durable-and-ordered/,
  },
  'records a commit index that is too high': {
    rule: 'the stored commit index covers committed entries only',
    file: 'src/core/raft/replica-state.ts',
    find: 'this.writes.flush({ term, votedFor, commit: this.commit })',
    replace: 'this.writes.flush({ term, votedFor, commit: this.log.lastIndex })',
    run: 'anyFault',
    caught:
      /state machine safety|leader completeness|raft\/never-truncate-commits|log\/durable-and-ordered|committed/,
  },
  'drops the entries after a late snapshot': {
    rule: 'entries after a snapshot that agrees with the log are kept (section 7)',
    file: 'src/core/raft/snapshot-receiver.ts',
    find: 'if (replica.log.termAt(head.index) === head.term) replica.commit',
    replace: 'if (false) replica.commit',
    run: 'compaction',
    seed: 1908,
    caught: /quorum:|leader completeness|raft\/never-truncate-commits/,
  },
  'adopts an incomplete snapshot': {
    rule: 'a snapshot is adopted once all its pieces are there (section 7)',
    file: 'src/core/raft/snapshot-receiver.ts',
    find: 'if (incoming.piece === piecesOf(head)) this.#adopt(head);',
    replace: 'if (incoming.piece === 1) this.#adopt(head);',
    run: 'anyFault',
    caught: /all its pieces/,
  },
  'takes snapshots without members': {
    rule: 'a snapshot holds the members at its end (5.1)',
    file: 'src/core/raft/snapshot-sender.ts',
    find: 'membership, bytes }',
    replace: 'membership: [], bytes }',
    run: 'anyFault',
    seed: 7,
    caught: /the snapshot of .* has the members/,
  },
  'ignores the members in a snapshot': {
    rule: 'a snapshot holds the members at its end (5.1)',
    file: 'src/core/raft/membership-changes.ts',
    find: 'this.#replica.memberships.reset(index, membership);',
    replace: 'this.#replica.memberships.reset(index, this.#replica.membership);',
    run: 'anyFault',
    seed: 7,
    caught: /./,
  },
  'makes two changes of membership at once': {
    rule: 'raft/one-membership-change: one change is in progress at a time (4.1)',
    file: 'src/core/raft/membership-changes.ts',
    find: 'memberships.currentIndex > commit ?',
    replace: 'false ?',
    run: 'anyFault',
    seed: 7,
    caught: /raft\/one-membership-change/,
  },
  'changes its members before it has committed anything': {
    rule: "raft/one-membership-change: no change before an entry of the leader's term is committed (Ongaro, raft-dev, 2015)",
    file: 'src/core/raft/membership-changes.ts',
    find: 'commit < ownTermIndex ?',
    replace: 'false ?',
    run: 'anyFault',
    caught: /raft\/one-membership-change/,
  },
  'goes on leading after its removal': {
    rule: 'a removed leader steps down once its removal is committed (4.2.2)',
    file: 'src/core/raft/raft.ts',
    find: 'this.#membershipChanges.stepDownIfRemoved();',
    replace: '',
    run: 'anyFault',
    seed: 10,
    caught: /its removal as a voter is committed/,
  },
  'serves a read without asking a quorum': {
    rule: 'a quorum confirms the leader before it serves a read (6.4)',
    file: 'src/core/raft/log-replication.ts',
    find: 'if (isOnlyVoter(this.#replica.membership, this.#replica.init.id)) {',
    replace: 'if (this.#replica.term > 0) {',
    run: 'interruptedLeaders',
    caught: /stale read/,
  },
  'serves a read from before its own term': {
    rule: 'a leader serves reads once an entry of its own term is committed (6.4, step 1)',
    file: 'src/core/raft/log-replication.ts',
    find: 'return commit >= ownTermIndex ? commit : null;',
    replace: 'return commit;',
    run: 'anyFault',
    seed: 10,
    caught: /stale read/,
  },
  'lets one replica confirm a read': {
    rule: 'a quorum confirms the leader before it serves a read (6.4, step 2)',
    file: 'src/core/raft/progress-tracker.ts',
    find: 'confirmedRound(voters: readonly ReplicaId[], round: number): number {',
    replace: `confirmedRound(voters: readonly ReplicaId[], round: number): number {
      return Math.max(...voters.map((id) => this.#byId.get(id)?.round ?? 0));`,
    run: 'interruptedLeaders',
    caught: /stale read/,
  },

  'serves a read before it has applied the read index': {
    rule: 'a read waits until its index is applied (6.4, step 3)',
    file: 'src/core/raft/reads.ts',
    find: 'const ready = this.#confirmed.filter(({ index }) => index <= delivered);',
    replace: 'const ready = this.#confirmed;',
    run: 'anyFault',
    seed: 7,
    caught: /stale read/,
  },
  'answers a proposal with the entry that replaced it': {
    rule: 'log/at-most-once: a proposal is answered by its own entry',
    file: 'src/core/raft/proposals.ts',
    find: 'if (own.term === term) return',
    replace: 'if (own.term > 0) return',
    run: 'anyFault',
    seed: 25,
    caught: /answered once and by its own entry/,
  },
  'drops its proposals for good when it stops leading': {
    rule: 'log/at-most-once: a proposal that is dropped for good is never delivered',
    file: 'src/core/raft/raft.ts',
    find: "if (replica.role === 'leader') this.#advanceLeader();",
    replace: `if (replica.role === 'leader') this.#advanceLeader();
    else this.#proposals.dropOlderThan(Number.POSITIVE_INFINITY);`,
    run: 'anyFault',
    seed: 22,
    caught: /dropped for good/,
  },

  'loads a torn record': {
    rule: 'raft-storage/intact-after-load: a damaged record is found by its checksum and never loaded',
    file: 'src/core/raft/testing/disk.ts',
    find: 'if (torn && sumOfWrite(torn.value) === torn.checksum)',
    replace: 'if (torn)',
    run: 'anyFault',
    seed: 25,
    caught:
      /log matching|state machine safety|JSON|raft\/monotonic-state|raft\/durable-before-send/,
  },
  'loads a rotten record': {
    rule: 'raft-storage/intact-after-load: a damaged record is found by its checksum and never loaded',
    file: 'src/core/raft/testing/disk.ts',
    find: 'if (sumOf(value) !== checksum) throw',
    replace: 'if (value.index < 0) throw',
    run: 'anyFault',
    seed: 65,
    caught: /log matching|JSON/,
  },
  'campaigns without a pre-vote': {
    rule: 'pre-vote (9.6)',
    file: 'src/core/raft/elections.ts',
    find: "this.campaign('pre');",
    replace: "this.campaign('real');",
    run: 'rejoin',
    caught: /disruption/,
  },
  'votes against a leader that it hears': {
    rule: 'a voter that hears a leader votes for no other candidate (4.2.3)',
    file: 'src/core/raft/elections.ts',
    find: 'const refusesElection = this.#hearsLeader() && !message.transfer;',
    replace: 'const refusesElection = false;',
    run: 'rejoin',
    caught: /disruption/,
  },
  'goes on leading without a quorum': {
    rule: 'check-quorum (6.2)',
    file: 'src/core/raft/progress-tracker.ts',
    find: 'return active.length >= quorumOf(voters.length);',
    replace: 'return active.length >= 0;',
    run: 'isolatedLeader',
    caught: /check-quorum/,
  },
  'transfers its leadership without releasing the voters': {
    rule: 'voters grant an election that their leader asked for (3.10)',
    file: 'src/core/raft/raft.ts',
    find: "this.#elections.campaign('real', true);",
    replace: "this.#elections.campaign('real', false);",
    run: 'transfer',
    caught: /hands over to/,
  },
  'relies on a response that was lost': {
    rule: 'a leader asks a follower until it is known to have the whole log (section 5.3)',
    file: 'src/core/raft/log-replication.ts',
    find: 'if (isIdle && progress.match < log.lastIndex) progress.probeFrom(log.lastIndex, nowMs);',
    replace: '',
    run: 'packetLoss',
    seed: 15,
    caught: /lacks entries/,
  },
  'waits for a response from a leader that it no longer follows': {
    rule: 'every read is answered',
    file: 'src/core/raft/elections.ts',
    find: `replica.leader = null;
    this.#reads.refuseUnconfirmed();`,
    replace: 'replica.leader = null;',
    run: 'leaderChurn',
    caught: /liveness: .* reads/,
  },
  'leaves a replica behind when it quiesces': {
    rule: 'on demand, a replica that lacks entries wakes the group and receives them',
    file: 'src/core/raft/elections.ts',
    find: 'if (replica.isQuiesced && !isUpToDate && hasReplica(replica.membership, from)) this.#unquiesce();',
    replace: '',
    run: 'quiescence',
    caught: /does not receive entry/,
  },
  'sends everything again and again to a slow follower': {
    rule: 'the time for a response grows with each late one',
    file: 'src/core/raft/progress.ts',
    find: 'this.#waitingSinceMs > this.#timeoutFactor * timeoutMs',
    replace: 'this.#waitingSinceMs > timeoutMs',
    run: 'slowReplica',
    seed: 9,
    caught: /is sent/,
  },
  'compacts its log while a slow follower catches up': {
    rule: 'a follower that makes progress catches up, however much is committed meanwhile',
    file: 'src/core/raft/snapshot-sender.ts',
    find: ' || this.#isNeededByFollower(index)) return null;',
    replace: ') return null;',
    run: 'slowReplica',
    caught: /has not caught up/,
  },
  'never adapts its election timeout to slow votes': {
    rule: 'the election timeout follows the round trip',
    file: 'src/core/raft/election-timeout.ts',
    find: 'if (ROUND_TRIPS * roundTripMs > this.#ms) this.adaptTo(roundTripMs, nowMs);',
    replace: '',
    run: 'highLatency',
    caught: /round trips|no leader/,
  },
  'announces a shorter election timeout than it uses': {
    rule: 'raft/heartbeat-within-timeout: a leader sends heartbeats more often than the timeout that it has announced',
    file: 'src/core/raft/log-replication.ts',
    find: 'electionTimeoutMs: idleness.isIdle ? init.electionTimeoutMaxMs : electionTimeout.ms,',
    replace: 'electionTimeoutMs: this.#replica.init.electionTimeoutMinMs,',
    run: 'stoppedLeaders',
    seed: 10,
    caught: /is voted out/,
  },
  'starts its term only when there is a proposal': {
    rule: 'on demand, a leader starts its term soon, with or without a proposal',
    file: 'src/core/raft/log-replication.ts',
    find: 'electionTimeout.termStartDelayMs(electionMs)',
    replace: 'Number.POSITIVE_INFINITY',
    run: 'quiescence',
    caught: /does not quiesce again/,
  },
  'interferes with an election in progress': {
    rule: 'on demand, only quiesced replicas campaign at once; others wait for their timers',
    file: 'src/core/raft/quiescence.ts',
    find: "if (isQuiesced) this.#elections.campaign('real');",
    replace: "if (role !== 'leader') this.#elections.campaign('real');",
    run: 'competingGateways',
    caught: /livelock/,
  },
};
