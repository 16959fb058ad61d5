/**
 * How often children send heartbeats, and when they count as silent or lost. All timeouts are
 * derived from the heartbeat interval.
 */
import { limits } from '../../base/limits/limits.ts';
import type { ChildKind } from '../../model/messages/membership.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { OrchestratorState } from '../state/state.ts';

/** The shortest heartbeat interval. */
export const HEARTBEAT_MS = 1_000;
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
/**
 * The time after an unacknowledged heartbeat at which a child notices that its parent has stopped
 * responding.
 */
const UNACKNOWLEDGED_MS = 10_000;

/** When a child's last message arrived, and how often it sends heartbeats. */
export interface Heard {
  readonly lastHeardMs: number;
  readonly heartbeatMs: number;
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
 * The heartbeat interval of one child: `defaultMs` or the longer one that an operator has set, but
 * short enough for the child's services.
 */
export function heartbeatMsOf(state: OrchestratorState, child: string, defaultMs: number): number {
  let heartbeatMs = Math.max(defaultMs, state.children.get(child)?.reportIntervalMs ?? 0);
  if (heartbeatMs <= HEARTBEAT_MS) return HEARTBEAT_MS;
  for (const instance of state.instancesOn(child))
    heartbeatMs = Math.min(heartbeatMs, heartbeatMsWithin(state.specOf(instance).disconnect));
  return heartbeatMs;
}

/**
 * The longest heartbeat interval at which both the child and its parent can honour the timeouts in
 * `disconnect`.
 */
function heartbeatMsWithin({ lostAfter, stopOnNodeAfter }: ServiceSpec['disconnect']) {
  const firstMs = Math.min(lostAfter ?? Infinity, stopOnNodeAfter ?? Infinity);
  return Math.max(HEARTBEAT_MS, firstMs - UNACKNOWLEDGED_MS);
}

/**
 * The time without a message after which a child's session ends. If gossip also reports the child
 * as dead, one missed heartbeat is enough.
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

/** When the instances of a silent child count as lost, unless their service specifies a time. */
export function lostAfterMs(kind: ChildKind, child: Heard): number {
  return kind === 'cluster' ? CLUSTER_LOST_AFTER_MS : silentAfterMs(child);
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
