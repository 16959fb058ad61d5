/** The messages between members. frames.ts converts them to bytes. */

export type SwimMessageType =
  /** Asks for an `ack` with the same number. */
  | 'ping'
  | 'ack'
  /** Asks the receiver to ping another member, and to pass on its `ack`. */
  | 'pingRequest'
  /** The target of a `pingRequest` has not responded. */
  | 'nack'
  /** Carries updates only, and expects no response. */
  | 'news';

export interface SwimMessage {
  readonly type: SwimMessageType;
  /** The number of the ping to which the message belongs. 0 in `news`. */
  readonly ping: number;
  /** The target of a `pingRequest`, and 0 in other messages. */
  readonly target: number;
  /** The gossip period of the sender. */
  readonly period: number;
  /** The hash of the sender's list of members. */
  readonly list: number;
  /** The sender's own state. */
  readonly sender: number;
  /** What the sender knows of the receiver, so that the receiver can refute it. */
  readonly receiver: number;
  readonly updates: readonly MemberUpdate[];
  readonly table: TablePart | null;
}

/** A changed state that spreads with other messages. */
export interface MemberUpdate {
  readonly member: number;
  readonly state: number;
  /** The member that raised the suspicion. Null for other states. */
  readonly witness: number | null;
}

/** A part of the sender's table. The receiver of a ping answers with the same part of its own. */
export type TablePart =
  /** The states of some members, from the number `from` on. */
  | { readonly type: 'page'; readonly from: number; readonly states: readonly number[] }
  /** One bit for each member: whether the sender has heard of it. */
  | { readonly type: 'known'; readonly bits: Uint8Array };
