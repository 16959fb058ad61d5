/**
 * How often children send heartbeats, and when they count as silent or lost. All timeouts are
 * derived from the heartbeat interval.
 *
 *  - links/alive-until-due: A child counts as online until its heartbeat is due, so a longer
 *    interval never shortens the outage that it may have without consequences.
 */
import { limits } from '../../base/limits/limits.ts';
import {
  HEARTBEAT_MS,
  isFrugal,
  METERED_HEARTBEAT_MS,
  UNACKNOWLEDGED_MS,
} from '../../model/messages/heartbeat.ts';
import type { ChildKind } from '../../model/messages/membership.ts';

/**
 * The interval shrinks again only after this many children have left. Otherwise a child that
 * repeatedly joins and leaves could change the interval of all others each time.
 */
const CHILDREN_TO_LEAVE = 50;
/**
 * How late a heartbeat may be. TCP retransmits a lost packet after 0.2 s, 0.6 s and 1.4 s. With up
 * to 1,000 children, a silent one is noticed within five seconds.
 */
const LATENESS_MS = 2_500;
/**
 * The minimum time before a child counts as silent. With few children, the interval is short enough
 * to allow for several missed heartbeats.
 */
const SILENT_AFTER_MS_MIN = 4 * HEARTBEAT_MS;
/**
 * How long a silent cluster has before its instances count as lost. This is generous, because a
 * cluster can operate on its own for a while.
 */
const CLUSTER_LOST_AFTER_MS = 60_000;

/** When a child's last message arrived, and how often it sends heartbeats. */
export interface Heard {
  readonly lastHeardMs: number;
  readonly heartbeatMs: number;
  readonly isMetered?: boolean;
  /** The other members of the child's cluster cannot reach it either. */
  readonly isDeadInGossip?: boolean;
}

/** The heartbeat interval for this number of children. `presentMs` is their current interval. */
export function heartbeatMsFor(children: number, presentMs: number): number {
  const shortestMs = HEARTBEAT_MS * Math.ceil(children / limits.heartbeatsPerSecond);
  const longestMs =
    HEARTBEAT_MS * Math.ceil((children + CHILDREN_TO_LEAVE) / limits.heartbeatsPerSecond);
  return Math.min(Math.max(presentMs, shortestMs), longestMs);
}

/**
 * The time without a message after which a child's session ends. If gossip also reports the child
 * as dead, one missed heartbeat is enough.
 */
function silentAfterMs({ heartbeatMs, isDeadInGossip }: Heard): number {
  if (isDeadInGossip) return heartbeatMs + HEARTBEAT_MS;
  // A mobile link that has been idle takes seconds to wake up, so wait as long as the child does.
  if (isFrugal(heartbeatMs)) return heartbeatMs + UNACKNOWLEDGED_MS;
  return Math.max(SILENT_AFTER_MS_MIN, heartbeatMs + LATENESS_MS);
}

export function isSilent(child: Heard, nowMs: number): boolean {
  return nowMs - child.lastHeardMs > silentAfterMs(child);
}

/**
 * Whether a heartbeat is overdue. After a closed connection, a service may count its instances as
 * lost even sooner.
 */
export function isLate({ heartbeatMs, lastHeardMs }: Heard, nowMs: number): boolean {
  return nowMs - lastHeardMs > heartbeatMs + HEARTBEAT_MS;
}

/**
 * How long the child has certainly been offline, give or take a second (links/alive-until-due).
 * Compare timeouts with this, not with the age of its last message.
 */
export function offlineForMs({ heartbeatMs, lastHeardMs }: Heard, nowMs: number): number {
  return nowMs - lastHeardMs - (heartbeatMs - HEARTBEAT_MS);
}

/** When the instances of a silent child count as lost, unless their service specifies a time. */
export function lostAfterMs(kind: ChildKind, child: Heard): number {
  // A metered child may not notice before its next heartbeat that its connection has closed.
  const heard = child.isMetered ? { lastHeardMs: 0, heartbeatMs: METERED_HEARTBEAT_MS } : child;
  if (kind === 'node') return silentAfterMs(heard);
  return CLUSTER_LOST_AFTER_MS + heard.heartbeatMs - HEARTBEAT_MS;
}

/**
 * How long a child may stay offline after this replica has begun to observe. While a single
 * orchestrator was down, the back-off of its children has grown to at most 22 s. If another replica
 * has stopped, its children reconnect immediately; if it has crashed, they notice with their next
 * heartbeat, and reconnect 5 s later. In both cases, a TLS handshake takes 10 ms.
 */
export function unseenLostAfterMs(children: number, hadOtherLeader: boolean): number {
  return (hadOtherLeader ? 10_000 : 30_000) + 20 * children;
}
