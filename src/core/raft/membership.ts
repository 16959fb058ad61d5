/**
 * The members of a group and its quorums. A membership is in force from the moment at which its
 * entry is in the log, committed or not (dissertation 4.1). If the entry is overwritten, the
 * previous membership is in force again.
 */
import { assert, must, unreachable } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import type { ReplicaRole } from '../model/views/replicas.ts';

/** The random uid of a replica's data directory. A machine with a new disk is a new replica. */
export type ReplicaId = string;

export interface Replica {
  readonly id: ReplicaId;
  /** The name of the replica's node. */
  readonly name: string;
  /** The address for other replicas and clients: `https://host:port`. */
  readonly url: string;
  readonly role: ReplicaRole;
}

/** Identifies the leader to which a follower forwards requests. */
export type LeaderAddress = Pick<Replica, 'id' | 'name' | 'url'>;

/** The replicas of a group, sorted by id. */
export type Membership = readonly Replica[];

export type MembershipChange =
  | { readonly do: 'add'; readonly replica: Replica }
  | { readonly do: 'setRole'; readonly id: ReplicaId; readonly role: Replica['role'] }
  | { readonly do: 'setUrl'; readonly id: ReplicaId; readonly url: string }
  | { readonly do: 'remove'; readonly id: ReplicaId };

export const VOTERS_MAX = limits.orchestratorVoters;
export const REPLICAS_MAX = limits.orchestratorReplicas;

export function votersOf(membership: Membership): readonly ReplicaId[] {
  return membership.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

export function hasReplica(membership: Membership, id: ReplicaId): boolean {
  return membership.some((replica) => replica.id === id);
}

export function isVoter(membership: Membership, id: ReplicaId): boolean {
  return membership.some((replica) => replica.id === id && replica.role === 'voter');
}

export function isOnlyVoter(membership: Membership, id: ReplicaId): boolean {
  return isVoter(membership, id) && votersOf(membership).length === 1;
}

/** The size of a majority of `count` voters. */
export function quorumOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

/**
 * The greatest number that a quorum has reached. With 3 voters at 7, 5 and 4, two have reached 5.
 */
export function reachedByQuorum(
  voters: readonly ReplicaId[],
  reached: (id: ReplicaId) => number,
): number {
  if (voters.length === 0) return 0;
  const sorted = voters.map(reached).sort((a, b) => b - a);
  return must(sorted[quorumOf(voters.length) - 1], 'a quorum');
}

/** The membership after the change, or the reason why it is refused. */
export function applyChange(membership: Membership, change: MembershipChange): Membership | string {
  const id = change.do === 'add' ? change.replica.id : change.id;
  const existing = membership.find((replica) => replica.id === id);
  const others = membership.filter((replica) => replica.id !== id);
  switch (change.do) {
    case 'add':
      if (existing) return `${existing.name} is already a replica`;
      if (others.some(({ name }) => name === change.replica.name))
        return `there is another replica named ${change.replica.name}`;
      if (membership.length >= REPLICAS_MAX) return `there are already ${REPLICAS_MAX} replicas`;
      return validated([...others, change.replica]);
    case 'setRole':
      return existing
        ? validated([...others, { ...existing, role: change.role }])
        : 'there is no such replica';
    case 'setUrl':
      return existing
        ? validated([...others, { ...existing, url: change.url }])
        : 'there is no such replica';
    case 'remove':
      return existing ? validated(others) : 'there is no such replica';
    default:
      return unreachable(change);
  }
}

function validated(membership: readonly Replica[]): Membership | string {
  const voters = votersOf(membership).length;
  if (voters === 0) return 'the last voter cannot be removed';
  if (voters > VOTERS_MAX) return `there are already ${VOTERS_MAX} voters`;
  return [...membership].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** The memberships in a log, each in force from the index of its entry on. */
export class MembershipHistory {
  #history: { readonly index: number; readonly membership: Membership }[];

  constructor(index: number, membership: Membership) {
    this.#history = [{ index, membership }];
  }

  get current(): Membership {
    return must(this.#history.at(-1), 'a membership').membership;
  }

  /** The index of the entry with the current membership. */
  get currentIndex(): number {
    return must(this.#history.at(-1), 'a membership').index;
  }

  /** The previous membership, or the current one if no earlier one is kept. */
  get previous(): Membership {
    return (this.#history.at(-2) ?? must(this.#history.at(-1), 'a membership')).membership;
  }

  /**
   * Returns the union of the last committed membership and all later ones. An uncommitted
   * membership may still be overwritten, possibly by a leader that it would have removed.
   */
  membersSince(commit: number): Membership {
    if (this.currentIndex <= commit) return this.current;
    const first = this.#history.findLastIndex(({ index }) => index <= commit);
    const byId = new Map(
      this.#history
        .slice(Math.max(0, first))
        .flatMap(({ membership }) => membership.map((one) => [one.id, one])),
    );
    return [...byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** The index of the last committed membership. */
  committedIndex(commit: number): number {
    return must(
      this.#history.findLast(({ index }) => index <= commit),
      `membership at ${commit}`,
    ).index;
  }

  at(index: number): Membership {
    return must(
      this.#history.findLast((entry) => entry.index <= index),
      `membership at ${index}`,
    ).membership;
  }

  add(index: number, membership: Membership): void {
    assert(
      index > this.currentIndex,
      `membership at ${index} comes after the one at ${this.currentIndex}`,
    );
    this.#history.push({ index, membership });
  }

  /** Removes the memberships from `index` on. Returns whether there were any. */
  truncateFrom(index: number): boolean {
    const before = this.#history.length;
    this.#history = this.#history.filter((entry, at) => at === 0 || entry.index < index);
    return this.#history.length < before;
  }

  dropUpTo(index: number): void {
    this.#history = this.#history.filter(
      (entry, at) => entry.index > index || (this.#history[at + 1]?.index ?? Infinity) > index,
    );
  }

  reset(index: number, membership: Membership): void {
    this.#history = [{ index, membership }];
  }
}

/**
 * Encodes the membership as JSON with non-ASCII characters escaped, so that the core needs no text
 * encoder.
 */
export function encodeMembership(membership: Membership): Uint8Array {
  const escaped = JSON.stringify(membership).replace(
    /[^ -~]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return Uint8Array.from(escaped, (character) => character.charCodeAt(0));
}

/** Decodes an entry of this replica's own log. The storage has verified its checksum. */
export function decodeMembership(data: Uint8Array): Membership {
  return JSON.parse(Array.from(data, (byte) => String.fromCharCode(byte)).join('')) as Membership;
}
