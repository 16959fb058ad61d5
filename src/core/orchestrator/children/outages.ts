/**
 * An outage: most nodes miss their heartbeats at the same time. The usual cause is the link or the
 * machine of the orchestrator, so the instances still run. Replacements would overload the first
 * nodes that return (ADR 0047).
 */
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { OrchestratorState } from '../state/state.ts';
import { HEARTBEAT_MS, isLate, isSilent } from './failure-detection.ts';
import type { ObservedChild } from './observed-child.ts';

/** Longer than the longest back-off of a node (22 s), so each node can try to connect again. */
export const OUTAGE_GRACE_MS = 30_000;
/** A few nodes can fail together for other reasons, and their replacements are little work. */
export const OUTAGE_NODES_MIN = 5;
/**
 * A late node counts as silent 2.5 s after its heartbeat was due. Until then, healthy nodes with
 * the same due time must still count as recently heard.
 */
const RECENT_MS = 3 * HEARTBEAT_MS;
/**
 * The minimum share of the connected nodes that makes an outage. With a long interval, there can be
 * seconds in which no heartbeat is due, and a few failed nodes would then be the majority.
 */
const OUTAGE_SHARE_MIN = 1 / 4;

/**
 * Returns the late nodes that are not yet silent if they amount to an outage, and no nodes
 * otherwise.
 */
export function findOutage(
  state: OrchestratorState,
  links: ReadonlyMap<string, ObservedChild>,
  nowMs: number,
): readonly ObservedChild[] {
  const lateLinks: ObservedChild[] = [];
  const nodes = { late: 0, heard: 0, connected: 0 };
  for (const [name, link] of links) {
    const record = state.children.get(name)?.record;
    if (!link.hasConnected || record?.kind !== 'node' || record.isFree) continue;
    // With a long interval, few heartbeats were due recently. Each one stands for several nodes.
    const weight = Math.max(1, link.heartbeatMs / RECENT_MS);
    if (isNewlyLate(link, nowMs)) {
      lateLinks.push(link);
      nodes.late += weight;
    } else if (nowMs - link.lastHeardMs <= RECENT_MS) nodes.heard += weight;
    if (link.session !== null) nodes.connected += 1;
  }
  const isMost = nodes.late > Math.max(nodes.heard, OUTAGE_SHARE_MIN * nodes.connected);
  return isMost && lateLinks.length >= OUTAGE_NODES_MIN ? lateLinks : [];
}

/** Late, but not yet silent. False if an upgrade or another replica can be the cause. */
function isNewlyLate(link: ObservedChild, nowMs: number): boolean {
  const isExplained = link.via !== null || nowMs < link.restartEndsMs;
  return !isExplained && isLate(link, nowMs) && !isSilent(link, nowMs);
}

/** After `stopOnNodeAfter` the instance no longer runs, so a longer wait would not save it. */
export function outageGraceMs(link: ObservedChild, { disconnect }: ServiceSpec): number {
  return link.isInOutage ? Math.min(OUTAGE_GRACE_MS, disconnect.stopOnNodeAfter ?? Infinity) : 0;
}
