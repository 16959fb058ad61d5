/**
 * The timing of the protocol. A small cluster detects a partitioned member within 2 s, and healthy
 * members are hardly ever declared dead: `npm run bench -- gossip`.
 */

/**
 * The gossip period, in which each member probes one other. Most of the cost of an idle member
 * comes from waking up for messages.
 */
export const PROBE_INTERVAL_MS = 1_000;
/** The first periods after a start are shorter, until the member has heard of all others. */
export const FIRST_PROBE_INTERVAL_MS = 250;
/** The maximum number of these shorter periods, because some members may never start. */
export const FIRST_PROBES = 40;
/** Time to respond to a ping, after which other members are asked to ping as well. */
export const ACK_TIMEOUT_MS = 150;
/** Time from a ping until its target is suspected. */
export const PROBE_TIMEOUT_MS = 400;
/** The number of other members that are asked to ping as well. */
export const HELPERS = 3;
/** How long a member has to refute a confirmed suspicion, in a cluster of up to ten members. */
export const SUSPICION_MS = 700;
/** An unconfirmed suspicion takes this many times longer to expire. */
export const UNCONFIRMED_FACTOR = 6;
/** The number of confirmations that reduces the suspicion timeout to `SUSPICION_MS`. */
export const CONFIRMATIONS = 3;
/** The interval between two messages with the same updates. */
export const GOSSIP_INTERVAL_MS = 100;
/** The number of members that receive each message with updates. */
export const GOSSIP_FAN_OUT = 3;
/** The number of members that a leaving member notifies. It cannot repeat the message later. */
export const LEAVE_RECEIVERS = 9;
