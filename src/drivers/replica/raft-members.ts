/** The members and the leader of a Raft group, as one replica sees them in its log. */
import {
  type LeaderAddress,
  type Membership,
  quorumOf,
  type ReplicaId,
  votersOf,
} from '../../core/raft/membership.ts';
import type { RaftLog } from './raft-log.ts';
import type { RoutingGroup } from './request-router.ts';

export abstract class RaftMembers implements RoutingGroup {
  abstract readonly log: RaftLog;
  readonly #self: ReplicaId;
  readonly #initial: Membership;

  /** `initial` applies until the log contains a membership. */
  constructor(self: ReplicaId, initial: Membership) {
    this.#self = self;
    this.#initial = initial;
  }

  get membership(): Membership {
    return this.log.status?.membership ?? this.#initial;
  }

  get leader(): LeaderAddress | null {
    const { leader } = this.log.status ?? { leader: null };
    if (leader === null || leader === this.#self) return null;
    return this.membership.find(({ id }) => id === leader) ?? null;
  }

  get otherVoters(): readonly LeaderAddress[] {
    const { leader } = this.log.status ?? { leader: null };
    const voters = this.membership.filter(({ id, role }) => role === 'voter' && id !== this.#self);
    return [...voters].sort((a, b) => Number(b.id === leader) - Number(a.id === leader));
  }

  get isVoter(): boolean {
    return this.membership.some(({ id, role }) => id === this.#self && role === 'voter');
  }

  get hasQuorum(): boolean {
    const voters = votersOf(this.membership);
    return voters.filter((id) => this.isReachable(id)).length >= quorumOf(voters.length);
  }

  get connected(): readonly string[] {
    return this.membership.filter(({ id }) => this.log.connected.has(id)).map(({ name }) => name);
  }

  replicaNamed(name: string): LeaderAddress | null {
    return this.membership.find((replica) => replica.name === name) ?? null;
  }

  isReachable(id: ReplicaId): boolean {
    const { connected, status } = this.log;
    return id === this.#self || (connected.has(id) && !status?.unresponsive.has(id));
  }
}
