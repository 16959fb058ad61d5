/**
 * Adapts a node's timeout to its link. Four seconds of silence mean a dead machine on a LAN, but
 * are routine on LTE or Wi-Fi, where each replacement would only restart a healthy instance.
 *
 * Invariant:
 *  - reports/learn-from-drops: Only a silence that an instance has survived lengthens the timeout,
 *    so a node on a LAN keeps its short timeout after a power cut.
 */
import type { Hello } from '../../model/messages/messages.ts';
import { isSilent } from './failure-detection.ts';
import type { ObservedChild } from './observed-child.ts';

/** The longest silence that a node has recently returned from, and when the last one ended. */
export interface LinkDrops {
  readonly longestMs: number;
  readonly lastAtMs: number;
}

/** A longer silence is an outage, for which a replacement is the right response. */
const DROP_MAX_MS = 60_000;
/** One drop says little about the next. This covers 20 s, plus the node's back-off. */
const GRACE_MIN_MS = 41_000;
const GRACE_FACTOR = 1.5;
/** How long a link counts as flaky after its last drop. */
const MEMORY_MS = 24 * 3_600_000;

/** Called with each hello, while `link` still describes the previous session. */
export function noteDrop(link: ObservedChild, hello: Hello, nowMs: number): void {
  const silentMs = nowMs - link.lastHeardMs;
  // An outage is the fault of the orchestrator's link, and has its own grace period.
  if (hello.kind !== 'node' || link.isInOutage) return;
  if (!isSilent(link, nowMs) || silentMs > DROP_MAX_MS) return;
  const hasSurvived = hello.instances.some(
    ({ id, sinceMs, state }) => state === 'RUNNING' && link.instances.get(id)?.sinceMs === sinceMs,
  );
  if (!hasSurvived) return;
  const longestMs = Math.max(silentMs, recentDropsOf(link, nowMs)?.longestMs ?? 0);
  link.drops = { longestMs, lastAtMs: nowMs };
}

/** The time that the link's drops add to the node's timeout, in milliseconds. */
export function dropGraceMs(link: ObservedChild, nowMs: number): number {
  const drops = recentDropsOf(link, nowMs);
  return drops ? Math.max(GRACE_MIN_MS, Math.round(GRACE_FACTOR * drops.longestMs)) : 0;
}

function recentDropsOf({ drops }: ObservedChild, nowMs: number): LinkDrops | null {
  return drops && Math.abs(nowMs - drops.lastAtMs) < MEMORY_MS ? drops : null;
}
