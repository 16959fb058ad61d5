/**
 * The sizes of the flow-control windows at the receiving end of a tunnel (ADR 0040).
 *
 * A small window wastes a fast link. A large window fills the queues of a slow link, and all other
 * data waits behind them. So the window of the session follows the product of bandwidth and delay,
 * which the receiver measures with pings, as gRPC does.
 *
 *  - connections/independent-streams: A slow reader delays only its own stream, and a large
 *    transfer delays other streams by a few round trips.
 */
import { limits } from '../../../core/base/limits/limits.ts';

export interface ReceiveWindows {
  /** Bytes in flight, across all streams. */
  readonly sessionBytes: number;
  /** Bytes in flight or unread, per stream. */
  readonly streamBytes: number;
  /** The round trip with empty queues: the shortest one since the tunnel was last idle. */
  readonly baseRoundTripMs: number;
}

/** What the receiver has measured during one ping. */
export interface WindowSample {
  readonly roundTripMs: number;
  readonly receivedBytes: number;
  /** The unread bytes of all streams at the end of the ping. */
  readonly unreadBytes: number;
}

/** As in HTTP/2 (RFC 9113, section 6.9.2). */
export const SMALLEST_WINDOW_BYTES = 65_535;
const IDLE_BYTES = 1_024;
/**
 * The lower bound for round trips. Shorter delays are dominated by the programs at each end rather
 * than by the link.
 */
const SHORTEST_ROUND_TRIP_MS = 20;
/**
 * The window holds this many round trips' worth of data. The receiver renews it when half is used,
 * so it needs more than two to grow.
 */
const ROUND_TRIPS = 3;

export const FIRST_WINDOWS: ReceiveWindows = {
  sessionBytes: SMALLEST_WINDOW_BYTES,
  streamBytes: limits.tunnelWindowBytes,
  baseRoundTripMs: Number.POSITIVE_INFINITY,
};

export function resizeWindows(windows: ReceiveWindows, sample: WindowSample): ReceiveWindows {
  // A ping sent while no data is flowing meets empty queues, so it can reset the base round trip in
  // case the route has become slower.
  const isIdle = sample.receivedBytes < IDLE_BYTES;
  const baseRoundTripMs = Math.min(
    isIdle ? Number.POSITIVE_INFINITY : windows.baseRoundTripMs,
    sample.roundTripMs,
  );
  const allowedMs = ROUND_TRIPS * Math.max(baseRoundTripMs, SHORTEST_ROUND_TRIP_MS);
  const fitting = Math.round((sample.receivedBytes / Math.max(sample.roundTripMs, 1)) * allowedMs);
  // Only a late ping response shrinks the window, because a low byte count alone may mean an idle
  // sender.
  const wanted = sample.roundTripMs > allowedMs ? fitting : Math.max(fitting, windows.sessionBytes);
  return {
    sessionBytes: Math.min(Math.max(wanted, SMALLEST_WINDOW_BYTES), limits.tunnelWindowBytes),
    streamBytes: sizeStreamWindow(windows.streamBytes, sample.unreadBytes),
    baseRoundTripMs,
  };
}

/**
 * Shrinks the per-stream window while too much data is unread, and restores it once that drops
 * below half the limit. The hysteresis prevents flapping.
 */
function sizeStreamWindow(presentBytes: number, unreadBytes: number): number {
  if (unreadBytes > limits.tunnelUnreadBytes) return SMALLEST_WINDOW_BYTES;
  return unreadBytes < limits.tunnelUnreadBytes / 2 ? limits.tunnelWindowBytes : presentBytes;
}
