/**
 * Computes the next step from the current members of the group to the desired ones (ADR 0011). Raft
 * changes one replica at a time (dissertation 4.1), so the caller asks again after each step. A new
 * leader does the same, and so continues where the last one stopped.
 *
 *  - membership/catch-up-before-voting: A replica becomes a voter only when it has caught up.
 *    Before that, commits would wait for it (dissertation 4.2.1).
 *  - membership/leader-changes-last: Changes of the leader itself come last, after it has
 *    transferred the leadership.
 *  - membership/keep-a-voter: Nothing changes if no voter is desired, so a group is never left
 *    without voters.
 */
import type { ReplicaRecord } from '../model/views/replicas.ts';
import {
  type Membership,
  type MembershipChange,
  type ReplicaId,
  VOTERS_MAX,
  votersOf,
} from './membership.ts';

export interface GroupState {
  /** The id of the calling leader. */
  readonly self: ReplicaId;
  readonly membership: Membership;
  /** For each other replica, the last index that it is known to have. */
  readonly matchIndices: ReadonlyMap<ReplicaId, number>;
  readonly commit: number;
}

export type GroupStep =
  | { readonly type: 'change'; readonly change: MembershipChange }
  | { readonly type: 'transfer'; readonly to: ReplicaId };

/**
 * Returns the next step towards the desired membership, or null if the group already matches it or
 * a learner has to catch up first.
 */
export function nextGroupStep(
  desired: Iterable<ReplicaRecord>,
  state: GroupState,
): GroupStep | null {
  const byId = new Map([...desired].map((record) => [record.id, record]));
  const { self, membership, commit } = state;
  const voters = votersOf(membership);
  if (![...byId.values()].some(({ role }) => role === 'voter')) return null;
  const change = (change: MembershipChange): GroupStep => ({ type: 'change', change });
  const hasCaughtUp = (id: ReplicaId) => (state.matchIndices.get(id) ?? 0) >= commit;

  for (const { id, url } of membership) {
    const record = byId.get(id);
    if (record && record.url !== url) return change({ do: 'setUrl', id, url: record.url });
  }
  for (const { id, name, url } of byId.values())
    if (!membership.some((replica) => replica.id === id || replica.name === name))
      return change({ do: 'add', replica: { id, name, url, role: 'learner' } });
  for (const { id, role } of membership)
    if (
      role === 'learner' &&
      byId.get(id)?.role === 'voter' &&
      hasCaughtUp(id) &&
      voters.length < VOTERS_MAX
    )
      return change({ do: 'setRole', id, role: 'voter' });
  for (const { id, role } of membership) {
    if (id === self) continue;
    const record = byId.get(id);
    if (!record) return change({ do: 'remove', id });
    if (role === 'voter' && record.role === 'learner')
      return change({ do: 'setRole', id, role: 'learner' });
  }
  if (byId.get(self)?.role === 'voter') return null;
  const transferCandidates = voters.filter(
    (id) => id !== self && byId.get(id)?.role === 'voter' && hasCaughtUp(id),
  );
  const [to] = transferCandidates.sort(
    (a, b) => (state.matchIndices.get(b) ?? 0) - (state.matchIndices.get(a) ?? 0),
  );
  return to === undefined ? null : { type: 'transfer', to };
}
