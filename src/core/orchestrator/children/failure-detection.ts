/**
 * How often children send heartbeats, and when they count as silent or lost. All times follow from
 * the interval of the heartbeats.
 */
import { limits } from '../../base/limits/limits.ts';
import type { ChildKind } from '../../model/messages/membership.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';

/** The shortest interval of the heartbeats. */
export const HEARTBEAT_MS = 1_000;
/**
 * The interval falls again only after this many children have left. Otherwise a child that joins
 * and leaves again and again could change the interval of all others each time.
 */
const CHILDREN_TO_LEAVE = 50;
/**
 * A heartbeat may come this much late. TCP repeats a lost packet after 0.2 s, 0.6 s and 1.4 s. So
 * with up to 1,000 children, a silent one is noticed within five seconds.
 */
const LATENESS_MS = 2_500;
/** With few children there is time for more than one heartbeat. */
const SILENT_AFTER_MS_MIN = 4 * HEARTBEAT_MS;
/** A cluster can look after itself for a while. */
const CLUSTER_LOST_AFTER_MS = 60_000;
/**
 * A child whose parent has stopped answering notices it this long after a heartbeat, because the
 * heartbeat is not acknowledged.
 */
const UNACKNOWLEDGED_MS = 10_000;

/** When a child was last heard, and how often it is heard. */
export interface Heard {
  readonly lastHeardMs: number;
  readonly heartbeatMs: number;
  /** The other members of its cluster do not hear it either. */
  readonly isDeadInGossip?: boolean;
}

/** The interval for this number of children. `presentMs`: the one that they have now. */
export function heartbeatMsFor(children: number, presentMs: number): number {
  const shortestMs = HEARTBEAT_MS * Math.ceil(children / limits.heartbeatsPerSecond);
  const longestMs =
    HEARTBEAT_MS * Math.ceil((children + CHILDREN_TO_LEAVE) / limits.heartbeatsPerSecond);
  return Math.min(Math.max(presentMs, shortestMs), longestMs);
}

/**
 * The longest interval at which the times in `disconnect` are kept, for the child and for its
 * parent.
 */
export function heartbeatMsWithin({ lostAfter, stopOnNodeAfter }: ServiceSpec['disconnect']) {
  const firstMs = Math.min(lostAfter ?? Infinity, stopOnNodeAfter ?? Infinity);
  return Math.max(HEARTBEAT_MS, firstMs - UNACKNOWLEDGED_MS);
}

/**
 * After this time without a message, the session of a child has ended. With two witnesses, one
 * missed heartbeat is enough.
 */
function silentAfterMs({ heartbeatMs, isDeadInGossip }: Heard): number {
  if (isDeadInGossip) return heartbeatMs + HEARTBEAT_MS;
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

/** When the instances of a silent child count as lost, if their service does not say. */
export function lostAfterMs(kind: ChildKind, child: Heard): number {
  return kind === 'cluster' ? CLUSTER_LOST_AFTER_MS : silentAfterMs(child);
}

/**
 * How long a child may stay away after this replica has begun to observe. While a single
 * orchestrator was down, the back-off of its children has grown to at most 22 s. If another replica
 * has stopped, its children connect at once. If it has crashed, they notice it with their next
 * heartbeat, and connect 5 s later. In both cases, a TLS handshake takes 10 ms.
 */
export function unseenLostAfterMs(children: number, hadOtherLeader: boolean): number {
  return (hadOtherLeader ? 10_000 : 30_000) + 20 * children;
}
