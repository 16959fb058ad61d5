/** The heartbeat intervals and timeouts that both ends of an uplink rely on (ADR 0009). */

/** The shortest heartbeat interval. */
export const HEARTBEAT_MS = 1_000;
/**
 * The interval of a child whose loss need not be noticed at once. It is short enough for a NAT that
 * forgets a connection after 30 s, so such a link needs no other keepalive.
 */
export const FRUGAL_HEARTBEAT_MS = 24_000;
export const METERED_HEARTBEAT_MS = 300_000;
/**
 * The time after an unacknowledged heartbeat at which a child notices that its parent has stopped
 * responding.
 */
export const UNACKNOWLEDGED_MS = 10_000;

/** Whether a link with this interval should avoid all other periodic traffic. */
export function isFrugal(heartbeatMs: number): boolean {
  return heartbeatMs >= FRUGAL_HEARTBEAT_MS;
}
