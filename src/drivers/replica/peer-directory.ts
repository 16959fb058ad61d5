/**
 * The replicas to connect to: those in this replica's log, and those that a member in the log has
 * announced. A replica that was offline does not know the newer members, one of which may be the
 * leader, but a member that it knows does. Other replicas are not trusted, because a removed one
 * could announce any replica.
 */
import type { Membership, ReplicaId } from '../../core/raft/membership.ts';

/** The peers according to this replica's log (RaftStatus). */
interface LogMembership {
  readonly peers: Membership;
  readonly peersVersion: number;
}

export class PeerDirectory {
  /** The version of the newest membership that a member has announced. */
  #version = 0;
  #members: Membership = [];

  peers({ peers, peersVersion }: LogMembership): Membership {
    // Discard the announced members once this replica's own log has caught up with them.
    if (this.#version <= peersVersion) this.#members = [];
    return [...peers, ...this.#members.filter(({ id }) => !peers.some((peer) => peer.id === id))];
  }

  /**
   * Adopts the membership that `from` announces, if it is newer and `from` is a member. Returns
   * whether it was adopted.
   */
  receive(
    from: ReplicaId,
    announced: { readonly version: number; readonly members: Membership },
    log: LogMembership,
  ): boolean {
    const isNewer = announced.version > Math.max(log.peersVersion, this.#version);
    if (!isNewer || !log.peers.some(({ id }) => id === from)) return false;
    this.#version = announced.version;
    this.#members = announced.members;
    return true;
  }
}
