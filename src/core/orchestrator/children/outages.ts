/**
 * An outage: most nodes miss their heartbeats at the same time. The usual cause is the link or the
 * machine of the orchestrator, so the instances still run. Replacements would overload the first
 * nodes that return (ADR 0009).
 */

import { HEARTBEAT_MS, isFrugal } from '../../model/messages/heartbeat.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { OrchestratorState } from '../state/state.ts';
import { isLate, isSilent } from './failure-detection.ts';
import { dropGraceMs } from './flaky-links.ts';
import type { Observations } from './observations.ts';
import type { ObservedChild } from './observed-child.ts';

/**
 * The extra time that nodes get to return after an outage. It exceeds a node's longest back-off (22
 * s), so that every node can try to reconnect.
 */
export const OUTAGE_GRACE_MS = 30_000;
/**
 * The minimum number of late nodes that counts as an outage. A few nodes can fail together for
 * other reasons, and replacing their instances is cheap.
 */
export const OUTAGE_NODES_MIN = 5;
/**
 * How long after a heartbeat a node counts as recently heard. A late node becomes silent 2.5 s
 * after its heartbeat was due, and healthy nodes with the same due time must count as recent until
 * then.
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
  observations: Observations,
  nowMs: number,
): readonly ObservedChild[] {
  const lateLinks: ObservedChild[] = [];
  const nodes = { late: 0, heard: 0, connected: 0 };
  for (const [name, link] of observations.children) {
    const record = state.children.get(name)?.record;
    if (!link.hasConnected || record?.kind !== 'node' || record.isFree) continue;
    // With a long heartbeat interval, only some nodes were due recently, so weight each of them to
    // represent several.
    const weight = Math.max(1, link.heartbeatMs / RECENT_MS);
    if (isNewlyLate(link, nowMs) && !observations.isRestarting(name, nowMs)) {
      lateLinks.push(link);
      nodes.late += weight;
    } else if (nowMs - link.lastHeardMs <= RECENT_MS) nodes.heard += weight;
    if (link.session !== null && !isFrugal(link.heartbeatMs)) nodes.connected += 1;
  }
  const isMost = nodes.late > Math.max(nodes.heard, OUTAGE_SHARE_MIN * nodes.connected);
  return isMost && lateLinks.length >= OUTAGE_NODES_MIN ? lateLinks : [];
}

/**
 * Whether the child has missed a heartbeat but is not yet silent. False if it is connected
 * to another replica.
 */
function isNewlyLate(link: ObservedChild, nowMs: number): boolean {
  return link.via === null && isLate(link, nowMs) && !isSilent(link, nowMs);
}

/**
 * The extra time before a service's instances on this child count as lost, during an outage or on a
 * flaky link. It is capped at `stopOnNodeAfter`, because by then the node has stopped them anyway.
 */
export function lossGraceMs(link: ObservedChild, spec: ServiceSpec, nowMs: number): number {
  const graceMs = Math.max(link.isInOutage ? OUTAGE_GRACE_MS : 0, dropGraceMs(link, nowMs));
  return Math.min(graceMs, spec.disconnect.stopOnNodeAfter ?? Infinity);
}
