/**
 * Chooses the replica that acts as the parent of the node in a replica's process. Under standing
 * leadership, this is the leader. With leadership on demand, it is the replica itself if it is a
 * voter, and otherwise a connected voter, because a learner does not vote, so no leader would get
 * its reports.
 */
import type { LeadershipMode } from '../../core/model/views/replicas.ts';
import type { Membership, Replica, ReplicaId } from '../../core/raft/membership.ts';

export interface GroupStatus {
  readonly self: ReplicaId;
  readonly leads: boolean;
  /** The current leader, or null if it is unknown or is this replica. */
  readonly leader: { readonly id: ReplicaId } | null;
  readonly group: {
    readonly membership: Membership;
    readonly log: { readonly connected: ReadonlySet<ReplicaId> };
  };
}

/**
 * Returns the replica that should act as the local node's parent, or null if no suitable one is
 * known.
 */
export function parentOfLocalNode(
  leadership: LeadershipMode,
  { self, leads, leader, group }: GroupStatus,
): Replica | null {
  const { membership, log } = group;
  const own = membership.find(({ id }) => id === self) ?? null;
  if (leads) return own;
  if (leadership === 'standing') return membership.find(({ id }) => id === leader?.id) ?? null;
  if (own?.role === 'voter') return own;
  return membership.find(({ id, role }) => role === 'voter' && log.connected.has(id)) ?? null;
}
