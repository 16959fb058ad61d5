/**
 * Chooses each child's heartbeat interval from how soon its loss must be noticed (ADR 0009).
 *
 *  - links/heartbeat-follows-need: By default, a child sends a heartbeat every second only while
 *    its loss would start a replacement, or while one end waits for the other.
 */

import {
  FRUGAL_HEARTBEAT_MS,
  HEARTBEAT_MS,
  METERED_HEARTBEAT_MS,
  UNACKNOWLEDGED_MS,
} from '../../../core/model/messages/heartbeat.ts';
import type { ObservedChild } from '../../../core/orchestrator/children/observed-child.ts';
import { replicaNamed } from '../../../core/orchestrator/state/apply-replicas.ts';
import { managedClusterOf } from '../../../core/orchestrator/state/queries.ts';
import type { ChildState, InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { isMetered } from './declared-links.ts';

/** How long a child is watched closely after it was sent work, in case it has just failed. */
export const WATCH_MS = 5_000;
/** The interval of a metered link while the parent waits for the child. */
const METERED_WATCH_MS = 5_000;
/** Frugal heartbeats may shift a timeout that a service has set by at most this share of it. */
const TIMEOUT_SHARE = 1 / 10;

/** The interval of the child's type of link, if nothing calls for a shorter one. */
export function longestHeartbeatMs(state: OrchestratorState, child: string): number {
  return isMetered(state, child) ? METERED_HEARTBEAT_MS : FRUGAL_HEARTBEAT_MS;
}

/**
 * The child's interval while its parent is not waiting for it. `shortestMs` is the interval that
 * the number of children allows.
 */
export function idleHeartbeatMs(state: OrchestratorState, child: string, shortestMs: number) {
  const member = state.children.get(child);
  if (!member) return shortestMs;
  const meteredMs = isMetered(state, child) ? METERED_HEARTBEAT_MS : undefined;
  const chosenMs = member.reportIntervalMs ?? meteredMs;
  const wantedMs = chosenMs ?? (needsFastFailover(state, member) ? 0 : FRUGAL_HEARTBEAT_MS);
  if (Math.max(shortestMs, wantedMs) <= HEARTBEAT_MS) return HEARTBEAT_MS;
  const timeoutMs = shortestTimeoutMs(state, child);
  const preciseMs = member.reportIntervalMs ?? Math.min(wantedMs, timeoutMs * TIMEOUT_SHARE);
  // Both ends need time to notice a missing heartbeat before the timeout expires.
  const longestMs = Math.max(HEARTBEAT_MS, timeoutMs - UNACKNOWLEDGED_MS);
  return Math.floor(Math.min(Math.max(shortestMs, preciseMs), longestMs));
}

/** The child's interval now, which is short while its parent waits for it. */
export function currentHeartbeatMs(
  { nowMs, state }: { readonly nowMs: number; readonly state: OrchestratorState },
  { record: { kind, name }, reportIntervalMs }: ChildState,
  link: ObservedChild,
  shortestMs: number,
): number {
  if (reportIntervalMs !== undefined) return idleHeartbeatMs(state, name, shortestMs);
  const [watchMs, longestMs] = isMetered(state, name)
    ? [Math.max(METERED_WATCH_MS, shortestMs), METERED_HEARTBEAT_MS]
    : [shortestMs, FRUGAL_HEARTBEAT_MS];
  const isWatched = () =>
    nowMs < link.watchedUntilMs ||
    isProofDue(state, link, nowMs + longestMs) ||
    (kind === 'node' && isSwitching(state, name));
  // A cluster can have thousands of instances, and reports most often while it is being watched.
  if (watchMs === HEARTBEAT_MS && nowMs < link.watchedUntilMs) return HEARTBEAT_MS;
  const idleMs = idleHeartbeatMs(state, name, shortestMs);
  return idleMs > watchMs && isWatched() ? watchMs : idleMs;
}

/**
 * Whether a staged instance waits for its predecessor to stop. The service is then down until the
 * parent activates it, and only a heartbeat shows the node that the parent has lost power.
 */
function isSwitching(state: OrchestratorState, node: string): boolean {
  for (const { isStaging, replaces } of state.instancesOn(node))
    if (isStaging && replaces !== null && state.instances.get(replaces)?.leaving) return true;
  return false;
}

/**
 * Whether an instance will have been ready for `provenAfter` before `untilMs`. Only a later report
 * proves that (reports/silence-is-no-proof), and a rollout waits for the proof.
 */
function isProofDue(state: OrchestratorState, link: ObservedChild, untilMs: number): boolean {
  for (const [id, { sinceMs }] of link.runs) {
    const instance = state.instances.get(id);
    const dueMs = instance ? sinceMs + state.specOf(instance).update.provenAfter : 0;
    if (dueMs > link.confirmedMs && dueMs <= untilMs) return true;
  }
  return false;
}

function needsFastFailover(state: OrchestratorState, { record }: ChildState): boolean {
  const { isFree, kind, name } = record;
  if (kind === 'cluster') return false;
  // A free node may be chosen for a micro cloud at any time. The members of one gossip every second
  // anyway, and a replica's own node costs no traffic.
  if (isFree || managedClusterOf(state) || replicaNamed(state, name)) return true;
  if (hasReplaceable(state, name)) return true;
  if (state.queries.some((feature) => feature.programsOn?.(state, name).length)) return true;
  return state.replicas.size > 1 && mayNeedSpareNodes(state);
}

function hasReplaceable(state: OrchestratorState, node: string): boolean {
  for (const instance of state.instancesOn(node)) if (isReplaceable(state, instance)) return true;
  return false;
}

function isReplaceable(state: OrchestratorState, instance: InstanceRecord): boolean {
  const spec = state.specOf(instance);
  const hasOwnTimeout = spec.disconnect.lostAfter !== undefined;
  return !hasOwnTimeout && spec.replicas !== 'per-node' && !isBoundToData(state, instance);
}

/**
 * A node notices only with its next heartbeat that the leader has lost power, and cannot take over
 * the instances from that machine before it has found the new leader.
 */
function mayNeedSpareNodes(state: OrchestratorState): boolean {
  for (const { name } of state.replicas.values())
    if (state.children.get(name)?.record.kind === 'node' && hasReplaceable(state, name))
      return true;
  return false;
}

/** The shortest `disconnect` timeout among the child's instances, or Infinity. */
function shortestTimeoutMs(state: OrchestratorState, child: string): number {
  let timeoutMs = Number.POSITIVE_INFINITY;
  for (const instance of state.instancesOn(child)) {
    const { lostAfter = timeoutMs, stopOnNodeAfter = timeoutMs } =
      state.specOf(instance).disconnect;
    timeoutMs = Math.min(timeoutMs, lostAfter, stopOnNodeAfter);
  }
  return timeoutMs;
}
