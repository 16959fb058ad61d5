/**
 * The connections between the replicas of one orchestrator. The adapters are WebSockets at the TLS
 * port, and a simulated network. The conformance suite is test/conformance/peer-link.ts.
 *
 * Every adapter guarantees:
 *  - peer-link/ordered-delivery: On one connection, frames arrive in order, unchanged and at most
 *    once. When it ends, frames on the way are lost, and both sides receive `disconnected`.
 *  - peer-link/members-only: Only replicas of the membership can connect. Their certificate
 *    determines their id.
 *  - peer-link/bounded-queue: At most `limits.peerOutgoingBytes` wait for a slow peer. Further
 *    frames are dropped.
 *  - peer-link/no-reentry: The listener is never called during a call of this interface, nor after
 *    `close`.
 */
import type { Membership, ReplicaId } from '../core/raft/membership.ts';

export interface PeerListener {
  connected(peer: ReplicaId): void;
  /** `frame` is valid only during the call. */
  received(peer: ReplicaId, frame: Uint8Array): void;
  disconnected(peer: ReplicaId): void;
}

export interface PeerLink {
  open(listener: PeerListener): void;
  /**
   * Connects to these replicas and closes all other connections. An empty membership is ignored,
   * because a newly joined replica's log does not contain one yet.
   */
  setPeers(membership: Membership): void;
  /**
   * Sends a frame, or drops it if the peer is not connected. `frame` must not exceed
   * `limits.peerFrameBytes`.
   */
  send(peer: ReplicaId, frame: Uint8Array): void;
  /**
   * Closes the connection with `invalid_request`, because `peer` has sent an invalid frame. The
   * link reconnects after a back-off.
   */
  refuse(peer: ReplicaId): void;
  close(): Promise<void>;
}
