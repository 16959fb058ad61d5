/**
 * The replicas to connect to: those in this replica's log, and those that a member in the log has
 * announced. A replica that was offline does not know the newer members, one of which may be the
 * leader, but a member that it knows does. An announcement counts only while its sender is a
 * member, because a stolen replica could otherwise outlast its own removal (ADR 0016).
 */

import { isServerAddress } from '../../core/base/urls.ts';
import { hasReplica, type Membership, type ReplicaId } from '../../core/raft/membership.ts';

/** The peers according to this replica's log (RaftStatus). */
interface LogMembership {
  readonly peers: Membership;
  readonly peersVersion: number;
}

interface Announcement {
  readonly version: number;
  readonly members: Membership;
}

export class PeerDirectory {
  /** The latest announcement of each member. */
  readonly #announced = new Map<ReplicaId, Announcement>();

  peers(log: LogMembership): Membership {
    const { peers } = log;
    for (const id of this.#announced.keys()) if (!hasReplica(peers, id)) this.#announced.delete(id);
    return [...peers, ...this.#findNewest(log).members.filter(({ id }) => !hasReplica(peers, id))];
  }

  /** Notes what `from` announces, if `from` is a member. Returns whether it is the newest. */
  receive(from: ReplicaId, announced: Announcement, log: LogMembership): boolean {
    if (!hasReplica(log.peers, from)) return false;
    const isNewest = announced.version > this.#findNewest(log).version;
    const members = announced.members.filter(({ url }) => isServerAddress(url));
    this.#announced.set(from, { ...announced, members });
    return isNewest;
  }

  #findNewest({ peers, peersVersion }: LogMembership): Announcement {
    let newest: Announcement = { version: peersVersion, members: peers };
    for (const one of this.#announced.values()) if (one.version > newest.version) newest = one;
    return newest;
  }
}
