/**
 * The link between a child and its parent, with one interface for each side. The adapters are MQTT
 * with an embedded or external broker, and memory for simulations and for a parent in the same
 * process. The conformance suite is test/conformance/uplink.ts.
 *
 * Every adapter guarantees:
 *  - uplink/ordered-delivery: Between `opened` and `closed`, messages arrive in order, unchanged
 *    and at most once.
 *  - uplink/reopen-on-loss: If a message may be lost, the link is closed and opened again. The
 *    child then sends a hello.
 *  - uplink/authenticated-sender: The certificate of a child determines whose messages it sends: no
 *    child can send as another.
 *  - uplink/drop-invalid: Invalid messages are dropped, counted and logged. The listener never
 *    receives them.
 *  - uplink/no-reentry: The listener is never called during `send`.
 */
import type { DownMessage, UpMessage } from '../core/model/messages/messages.ts';

export interface UplinkListener {
  opened(): void;
  received(message: DownMessage): void;
  /**
   * Also called after a failed connection attempt, without a preceding `opened`. `reason` is
   * human-readable. `silentMs` is the time since the parent was last heard from, 0 by default.
   */
  closed(reason: string, silentMs?: number): void;
}

/**
 * The child's side of the link. It connects, and reconnects with a growing, jittered back-off until
 * `close` is called.
 */
export interface Uplink {
  open(listener: UplinkListener): void;
  /** The message is dropped if the link is not open. */
  send(message: UpMessage): void;
  /** Closes the broken session and reconnects. `closed` is called later. */
  reopen(reason: string): void;
  /** Closes the link until the next `open`. The listener is not called afterwards. */
  close(): Promise<void>;
}

/** A child's connection to the embedded broker. */
export interface ChildConnection {
  isOpen(): boolean;
  /** Whether the child responds now. A half-open connection takes a few seconds to fail. */
  probe(): Promise<boolean>;
  close(): void;
}

export interface DownlinkListener {
  received(child: string, message: UpMessage): void;
  /** Called when the link of a child that has sent a hello closes or times out. */
  closed(child: string): void;
}

/** The parent's side, for all its children. */
export interface Downlink {
  /** Lets children connect until `close`. A replica opens it again whenever it becomes leader. */
  open(listener: DownlinkListener): Promise<void>;
  /** The message is dropped if the child has no open link. */
  send(child: string, message: DownMessage): void;
  /** Closes the link of a child, which may reconnect. `closed` is called later. */
  disconnect(child: string): void;
  close(): Promise<void>;
}
