/** The components that a replica's driver depends on. */
import type { Random } from '../../core/base/prng.ts';
import type { Membership, ReplicaId } from '../../core/raft/membership.ts';
import type { PeerMessage } from '../../core/raft/messages.ts';
import type { Clock } from '../../ports/clock.ts';
import type { PeerLink } from '../../ports/peer-link.ts';
import type { RaftStorage } from '../../ports/raft-storage.ts';

export interface RaftLogComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly storage: RaftStorage;
  readonly link: PeerLink;
  /** Whether the peer has proved that it is a voter, which the log may not know yet (ADR 0014). */
  readonly hasVoterCertificate: (peer: ReplicaId) => boolean;
  /**
   * Converts messages to bytes and back. `decode` returns null for bytes that no replica would
   * send.
   */
  readonly frames: {
    encode(message: PeerMessage): Uint8Array;
    decode(frame: Uint8Array): PeerMessage | null;
  };
  /**
   * With leadership on demand: returns the report on this replica's children, for votes and on
   * request, or null if there is none.
   */
  readonly attachment: () => Uint8Array | null;
  /** With leadership on demand: called when another replica has reported its children. */
  readonly onPeerReport?: (name: string, attachment: Uint8Array) => void;
  readonly onMembershipChanged: (membership: Membership) => void;
  /** Called when a connection to another replica opens or closes. */
  readonly onConnectionsChanged?: () => void;
}
