/**
 * The invariants of the whole group: figure 3 of the Raft paper (Ongaro and Ousterhout, 2014), and
 * the safety invariants of raft.ts. They are checked with each effect. The checker sees more than
 * any replica can: all logs, all disks, and every leader so far.
 */
import { assert } from '../../base/assert.ts';
import type { RaftEffect } from '../contract.ts';
import {
  decodeMembership,
  isVoter,
  type Membership,
  quorumOf,
  type ReplicaId,
  votersOf,
} from '../membership.ts';
import type { RaftEntry, RaftMessage, SnapshotMetadata } from '../messages.ts';
import type { RaftStatus } from '../raft.ts';
import type { SimulatedReplica } from './simulated-replica.ts';

interface CommitRecord {
  readonly term: number;
  readonly text: string;
  readonly membership: Membership | null;
  /** The term of the leader that committed the entry. */
  readonly inTerm: number;
}

interface EntryRecord {
  readonly text: string;
  readonly previousTerm: number;
}

export class Invariants {
  /** The committed entries, from index 1 on. */
  readonly committed: CommitRecord[] = [];
  elections = 0;
  readonly #leaders = new Map<number, ReplicaId>();
  /** For each term, the index of its leader's first entry. */
  readonly #begun = new Map<number, number>();
  readonly #written = new Map<string, EntryRecord>();
  readonly #votes = new Map<string, ReplicaId>();
  /** The highest durable term of each replica, over all its processes. */
  readonly #terms = new Map<ReplicaId, number>();
  readonly #answered = new Map<string, number>();
  readonly #dropped = new Map<string, string>();

  /** Acknowledged proposals. */
  get acknowledged(): ReadonlyMap<string, number> {
    return this.#answered;
  }

  /**
   * Checks a write before the log changes: leader append-only, raft/never-truncate-commits,
   * raft/one-membership-change.
   */
  persists(
    member: SimulatedReplica,
    before: RaftStatus,
    after: RaftStatus,
    { entries }: Extract<RaftEffect, { type: 'persist' }>,
  ): void {
    const { id, log } = member;
    const [first] = entries;
    if (!first) return;
    const leads = after.role === 'leader';
    const ledBefore = leads && before.role === 'leader' && before.term === after.term;
    assert(
      !ledBefore || first.index === log.lastIndex + 1,
      `leader append-only: ${id} replaces entry ${first.index} of its own log`,
    );
    const last = first.index + entries.length - 1;
    for (
      let index = first.index;
      index <= log.lastIndex && index <= this.committed.length;
      index += 1
    ) {
      const committed = this.committed[index - 1];
      const kept = index <= last ? entries[index - first.index]?.term : null;
      // A leader of an earlier term that is cut off may still overwrite entries that were committed
      // later without this replica.
      if (committed && committed.inTerm <= after.term && committed.term === log.termAt(index))
        assert(
          kept === committed.term,
          `raft/never-truncate-commits: ${id} truncates entry ${index}, which is committed`,
        );
    }
    if (leads)
      for (const entry of entries)
        if (entry.kind === 'membership') this.#changes(member, after, entry);
  }

  /**
   * Log matching: index and term identify an entry and the entry before it. By induction, all
   * earlier entries agree as well. Only entries on a disk or in a message count. A process that
   * ends may forget the others.
   */
  match(id: ReplicaId, entries: readonly RaftEntry[], termBefore: number): void {
    let previousTerm = termBefore;
    for (const entry of entries) {
      this.#matches(id, entry, previousTerm);
      previousTerm = entry.term;
    }
  }

  #matches(id: ReplicaId, entry: RaftEntry, previousTerm: number): void {
    const key = `${entry.index}/${entry.term}`;
    const text = textOf(entry);
    const known = this.#written.get(key);
    if (known === undefined) this.#written.set(key, { text, previousTerm });
    else
      assert(
        known.text === text && known.previousTerm === previousTerm,
        `log matching: entry ${key} of ${id} is ${text} after term ${previousTerm}, elsewhere ${known.text} after term ${known.previousTerm}`,
      );
  }

  /** raft/one-membership-change, when a leader appends a change. */
  #changes(member: SimulatedReplica, status: RaftStatus, entry: RaftEntry): void {
    const { id, log } = member;
    const begun = this.#begun.get(status.term) ?? Number.POSITIVE_INFINITY;
    assert(
      status.commit >= begun,
      `raft/one-membership-change: ${id} changes the members before it has committed an entry of its term ${status.term}`,
    );
    for (let index = status.commit + 1; index <= log.lastIndex; index += 1)
      assert(
        log.at(index)?.kind !== 'membership',
        `raft/one-membership-change: ${id} appends change ${entry.index} while change ${index} is not committed`,
      );
  }

  /** Checks the state after a step, before its effects are carried out. */
  stepped(
    member: SimulatedReplica,
    before: RaftStatus,
    after: RaftStatus,
    members: ReadonlyMap<ReplicaId, SimulatedReplica>,
  ): void {
    const { id, log } = member;
    assert(
      after.term >= before.term && after.commit >= before.commit,
      `raft/monotonic-state: the term or commit index of ${id} goes back`,
    );
    assert(
      after.lastIndex === log.lastIndex,
      `the log of ${id} ends at ${after.lastIndex}, but it has written ${log.lastIndex}`,
    );
    const newest = this.#terms.get(id) ?? 0;
    assert(
      after.term >= newest,
      `raft/monotonic-state: ${id} was in term ${newest} and is now in ${after.term}`,
    );
    // A single voter leads before its term is durable. No message leaves before that, so a crash
    // may still undo the term.
    if (after.role === 'leader' && member.disk.hard.term >= after.term) {
      const known = this.#leaders.get(after.term);
      assert(
        known === undefined || known === id,
        `election safety: ${known} and ${id} both lead term ${after.term}`,
      );
      if (known === undefined) this.#elected(member, after);
    }
    if (after.role === 'leader' && !isVoter(after.membership, id)) {
      let index = after.commit + 1;
      while (index <= log.lastIndex && log.at(index)?.kind !== 'membership') index += 1;
      assert(
        index <= log.lastIndex,
        `${id} leads term ${after.term}, but its removal as a voter is committed`,
      );
    }
    // A leader may step down or quiesce in the same step in which it commits.
    const led = after.role === 'leader' || (before.role === 'leader' && before.term === after.term);
    if (led && after.commit > this.committed.length) this.#commits(member, after, members);
    assert(
      after.commit <= this.committed.length,
      `${id} takes ${after.commit} for committed, but no leader has committed it`,
    );
  }

  /**
   * Checks a new leader: it has the votes of a quorum, and all committed entries (leader
   * completeness).
   */
  #elected({ id, log }: SimulatedReplica, { term, membership }: RaftStatus): void {
    const voters = votersOf(membership);
    const votes = voters.filter(
      (voter) => voter === id || this.#votes.get(`${voter}/${term}`) === id,
    );
    assert(
      votes.length >= quorumOf(voters.length),
      `votes: ${id} leads term ${term} with the votes of ${votes.join(' ')} out of ${voters.join(' ')}`,
    );
    this.elections += 1;
    this.#leaders.set(term, id);
    let first = log.lastIndex;
    while (log.termAt(first - 1) === term) first -= 1;
    this.#begun.set(term, first);
    for (let index = log.baseIndex + 1; index <= this.committed.length; index += 1) {
      const entry = this.committed[index - 1];
      if (entry && entry.inTerm < term)
        assert(
          log.termAt(index) === entry.term,
          `leader completeness: ${id} leads term ${term} without entry ${index}/${entry.term}`,
        );
    }
  }

  /** Checks that newly committed entries are on the disks of a quorum. */
  #commits(
    { id, log }: SimulatedReplica,
    { term, commit, membership }: RaftStatus,
    members: ReadonlyMap<ReplicaId, SimulatedReplica>,
  ): void {
    const voters = votersOf(membership);
    const holders = voters.filter((voter) => {
      const holder = members.get(voter);
      if (!holder || holder.isLost) return true;
      const { disk } = holder;
      return (
        (disk.snapshot?.head.index ?? 0) >= commit || disk.termAt(commit) === log.termAt(commit)
      );
    });
    assert(
      holders.length >= quorumOf(voters.length),
      `quorum: ${id} commits ${commit} in term ${term}, but only ${holders.join(' ')} of ${voters.join(' ')} have it on disk`,
    );
    for (let index = this.committed.length + 1; index <= commit; index += 1) {
      const entry = log.at(index);
      assert(entry, `${id} commits entry ${index} without having it`);
      const changed = entry.kind === 'membership' ? decodeMembership(entry.data) : null;
      this.committed.push({
        term: entry.term,
        text: textOf(entry),
        membership: changed,
        inTerm: term,
      });
      assert(
        !this.#dropped.has(textOf(entry)),
        `${textOf(entry)} is committed, but was dropped for good`,
      );
    }
  }

  /**
   * Checks a delivered entry: state machine safety, and log/durable-and-ordered, which requires
   * that it is durable here.
   */
  applies({ id, disk, appliedIndex }: SimulatedReplica, entry: RaftEntry): string {
    assert(
      entry.index === appliedIndex + 1,
      `${id} delivers entry ${entry.index} after ${appliedIndex}`,
    );
    assert(
      disk.termAt(entry.index) === entry.term,
      `log/durable-and-ordered: ${id} delivers entry ${entry.index}, which is not on its disk`,
    );
    this.holds(id, entry.index, textOf(entry));
    return textOf(entry);
  }

  holds(id: ReplicaId, index: number, text: string): void {
    const known = this.committed[index - 1]?.text;
    assert(
      known === text,
      `state machine safety: entry ${index} is ${text} at ${id}, but was committed as ${known}`,
    );
  }

  acknowledges(name: string, text: string, index: number): void {
    assert(
      name === text && !this.#answered.has(name),
      `${name} has to be answered once and by its own entry, not by ${text}`,
    );
    this.#answered.set(name, index);
  }

  drops(name: string, reason: string): void {
    this.#dropped.set(name, reason);
    const index = this.committed.findIndex(({ text }) => text === name);
    assert(index < 0, `${name} was dropped for good (${reason}), but is committed at ${index + 1}`);
  }

  /** Checks that a snapshot has the right term and members. */
  snapshots(id: ReplicaId, head: SnapshotMetadata, founders: Membership): void {
    assert(
      this.committed[head.index - 1]?.term === head.term,
      `the snapshot of ${id} up to ${head.index} ends with term ${head.term}`,
    );
    const last =
      this.committed.slice(0, head.index).findLast(({ membership }) => membership !== null)
        ?.membership ?? null;
    // A replica that joins knows no members before the first change.
    const isJoining = last === null && head.membership.length === 0;
    assert(
      isJoining || namesOf(head.membership) === namesOf(last ?? founders),
      `the snapshot of ${id} up to ${head.index} has the members ${namesOf(head.membership)} instead of ${namesOf(last ?? founders)}`,
    );
  }

  /** Checks a message that leaves: raft/monotonic-state and raft/durable-before-send. */
  sends({ id, disk, status }: SimulatedReplica, to: ReplicaId, message: RaftMessage): void {
    const isAhead =
      (message.type === 'voteRequest' || message.type === 'voteResponse') && message.pre;
    assert(
      isAhead || disk.hard.term >= message.term,
      `raft/durable-before-send: ${id} sends a message of term ${message.term}, but its disk has term ${disk.hard.term}`,
    );
    this.#terms.set(id, Math.max(this.#terms.get(id) ?? 0, disk.hard.term));
    if (message.type === 'append') this.match(id, message.entries, message.previousTerm);
    if (message.type === 'voteResponse' && message.granted && !message.pre)
      this.#votesFor(id, message.term, to);
    if (message.type === 'voteRequest' && !message.pre) this.#votesFor(id, message.term, id);
    if (message.type === 'voteResponse' && message.granted && !message.pre)
      assert(
        disk.hard.term > message.term || disk.hard.votedFor === to,
        `raft/durable-before-send: ${id} votes for ${to}, but its disk has a vote for ${disk.hard.votedFor}`,
      );
    if (message.type === 'appendResponse' && message.success && status?.term === message.term)
      assert(
        Math.max(disk.lastIndex, disk.snapshot?.head.index ?? 0) >= message.index,
        `raft/durable-before-send: ${id} acknowledges ${message.index}, but its disk ends at ${disk.lastIndex}`,
      );
  }

  #votesFor(id: ReplicaId, term: number, candidate: ReplicaId): void {
    const key = `${id}/${term}`;
    const known = this.#votes.get(key);
    assert(
      known === undefined || known === candidate,
      `raft/monotonic-state: ${id} votes for both ${known} and ${candidate} in term ${term}`,
    );
    this.#votes.set(key, candidate);
  }
}

const texts = new WeakMap<RaftEntry, string>();

/** An entry as text, cached for each entry. */
export function textOf(entry: RaftEntry): string {
  const known = texts.get(entry);
  if (known !== undefined) return known;
  const { kind, term, data } = entry;
  const said = String.fromCharCode(...data);
  const text = kind === 'data' ? said : `(${kind} of ${term} ${said})`;
  texts.set(entry, text);
  return text;
}

/** The opposite of `textOf`. The core has no encoder of the platform. */
export function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}

function namesOf(membership: Membership): string {
  return membership.map(({ id, role }) => `${id} ${role}`).join(', ');
}
