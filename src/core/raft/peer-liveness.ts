/**
 * Tracks which peers do not respond, for the commands `status` and `doctor`. The protocol does not
 * use this. Responses are expected only while this replica sends messages regularly: heartbeats as
 * a leader, or vote requests as a candidate. A closed connection would be a weaker signal, because
 * TCP may notice a lost machine much later.
 */
import type { Membership, ReplicaId } from './membership.ts';

export class PeerLiveness {
  readonly #heardAtMs = new Map<ReplicaId, number>();
  #askingSinceMs: number | null = null;

  heardFrom(from: ReplicaId, nowMs: number): void {
    this.#heardAtMs.set(from, nowMs);
  }

  setAsking(isAsking: boolean, nowMs: number): void {
    if (!isAsking) this.#askingSinceMs = null;
    else this.#askingSinceMs ??= nowMs;
  }

  unresponsive(
    others: Iterable<ReplicaId>,
    nowMs: number,
    timeoutMs: number,
  ): ReadonlySet<ReplicaId> {
    const sinceMs = this.#askingSinceMs;
    if (sinceMs === null) return new Set();
    const lastMs = (id: ReplicaId) => Math.max(sinceMs, this.#heardAtMs.get(id) ?? 0);
    return new Set([...others].filter((id) => nowMs - lastMs(id) > timeoutMs));
  }

  /** Sets the members. The timeout of a new member starts now. */
  setMembers(members: Membership, nowMs: number): void {
    for (const id of this.#heardAtMs.keys())
      if (!members.some((member) => member.id === id)) this.#heardAtMs.delete(id);
    for (const { id } of members) if (!this.#heardAtMs.has(id)) this.#heardAtMs.set(id, nowMs);
  }
}
