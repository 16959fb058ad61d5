/** When `handover: close` may close a connection without breaking a request (ADR 0047). */
import type { ConnectionActivity } from '../../../core/model/spec/self-organising.ts';

/** The instance has probably finished its response after sending nothing for this long. */
const QUIET_MS = 150;
/**
 * A request that crosses the FIN fails. That is least likely right after a response, so a later
 * moment is used only if the connection is idle.
 */
const WINDOW_MS = 150;
const IDLE_MS = 5_000;

export function isBetweenRequests(activity: ConnectionActivity): boolean {
  const { acknowledgedAgoMs, hasQueuedData, hasReceived, receivedAgoMs, roundTripMs, sentAgoMs } =
    activity;
  // The kernel counts in ticks of up to 10 ms. If both sides have sent in the same tick, only a
  // later acknowledgement from the user shows that the instance was last.
  const hasSentLast =
    sentAgoMs < receivedAgoMs || (sentAgoMs === receivedAgoMs && acknowledgedAgoMs < sentAgoMs);
  if (!hasReceived || !hasSentLast || hasQueuedData || sentAgoMs < QUIET_MS) return false;
  return sentAgoMs <= Math.max(QUIET_MS, roundTripMs) + WINDOW_MS || sentAgoMs >= IDLE_MS;
}
