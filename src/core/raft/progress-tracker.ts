/**
 * A leader's followers, each with its progress, and what a quorum of the voters has reached
 * (etcd-io/raft: `tracker`).
 */
import { type Membership, quorumOf, type ReplicaId, reachedByQuorum } from './membership.ts';
import { Progress, type ProgressInit } from './progress.ts';

export class ProgressTracker {
  readonly #self: ReplicaId;
  readonly #byId = new Map<ReplicaId, Progress>();

  constructor(self: ReplicaId) {
    this.#self = self;
  }

  get isEmpty(): boolean {
    return this.#byId.size === 0;
  }

  get ids(): readonly ReplicaId[] {
    return [...this.#byId.keys()];
  }

  get(id: ReplicaId): Progress | undefined {
    return this.#byId.get(id);
  }

  [Symbol.iterator](): IterableIterator<[ReplicaId, Progress]> {
    return this.#byId.entries();
  }

  clear(): void {
    this.#byId.clear();
  }

  /** Drops removed members and starts to track new ones. */
  setMembers(membership: Membership, init: ProgressInit): void {
    const others = membership.filter(({ id }) => id !== this.#self);
    for (const id of this.ids) if (!others.some((other) => other.id === id)) this.#byId.delete(id);
    for (const { id } of others) if (!this.#byId.has(id)) this.#byId.set(id, new Progress(init));
  }

  /**
   * The last index that a quorum has on disk. The leader counts itself only up to its own
   * `durableIndex`.
   */
  replicatedIndex(voters: readonly ReplicaId[], durableIndex: number): number {
    return reachedByQuorum(voters, (id) =>
      id === this.#self ? durableIndex : (this.#byId.get(id)?.match ?? 0),
    );
  }

  /**
   * The last round of reads that a quorum has confirmed. The leader itself confirms every `round`.
   */
  confirmedRound(voters: readonly ReplicaId[], round: number): number {
    return reachedByQuorum(voters, (id) =>
      id === this.#self ? round : (this.#byId.get(id)?.round ?? 0),
    );
  }

  /** The round trip to the nearest quorum. Null while no quorum is active. */
  quorumRoundTripMs(voters: readonly ReplicaId[], nowMs: number): number | null {
    const roundTripMs = new Map<ReplicaId, number>([[this.#self, 0]]);
    for (const [id, { roundTrip, isRecentlyActive }] of this) {
      roundTrip.update(nowMs);
      if (isRecentlyActive) roundTripMs.set(id, roundTrip.ms);
    }
    const quorumMs = -reachedByQuorum(
      voters,
      (id) => -(roundTripMs.get(id) ?? Number.POSITIVE_INFINITY),
    );
    return quorumMs === Number.POSITIVE_INFINITY ? null : quorumMs;
  }

  /** Whether a quorum has been active since the last check. Starts the next period. */
  checkQuorum(voters: readonly ReplicaId[]): boolean {
    const active = voters.filter((id) => id === this.#self || this.#byId.get(id)?.isActive);
    for (const [, progress] of this) progress.startActivityPeriod();
    return active.length >= quorumOf(voters.length);
  }

  /** The voting follower that has the most entries. */
  mostAdvanced(voters: readonly ReplicaId[]): ReplicaId | null {
    const candidates = [...this].filter(([id]) => voters.includes(id));
    const [best] = candidates.sort(([, a], [, b]) => b.match - a.match);
    return best?.[0] ?? null;
  }
}
