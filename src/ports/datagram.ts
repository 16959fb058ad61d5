/**
 * Sealed datagrams between the members of a cluster. The adapters are UDP and a simulated network.
 * The conformance suite is test/conformance/datagram.ts.
 *
 * Every adapter guarantees:
 *  - datagram/at-most-once: As long as the receiver runs, a datagram arrives unchanged and at most
 *    once. Datagrams may be lost or reordered.
 *  - datagram/members-only: Only datagrams from listed members with a current key are accepted. All
 *    members have the same key, so they trust each other not to use another member's name.
 *  - datagram/no-reflection: No incoming datagram causes a response to an address outside the list.
 *  - datagram/key-rotation: While this member has several keys, it accepts datagrams from members
 *    that have only one of them. It can reach each such member once it has received a datagram from
 *    it.
 *  - datagram/no-reentry: The listener is never called during a call of this interface, nor after
 *    `close`.
 */
import type { MemberList } from '../core/swim/member-list.ts';

/** A key of the cluster. Of two keys, the one with the higher number is newer. */
export interface GossipKey {
  readonly number: number;
  /** 32 random bytes. */
  readonly secret: Uint8Array;
}

export interface DatagramListener {
  /** `content` is valid only during the call. */
  received(from: string, content: Uint8Array): void;
}

export interface DatagramLink {
  /** Rejects with a `CodedError`, for example if the port is in use. */
  open(listener: DatagramListener): Promise<void>;
  setMembers(members: MemberList): void;
  /** Sets the accepted keys: normally one, or several during a key rotation. */
  setKeys(keys: readonly GossipKey[]): void;
  /**
   * Sends a datagram, or drops it if the member has no address. `content` must not exceed
   * `limits.datagramContentBytes`, and the caller may reuse it after the call.
   */
  send(to: string, content: Uint8Array): void;
  close(): Promise<void>;
}
