/** How views and events say that a child is offline, and for how long. */

import { formatDuration } from '../../base/duration.ts';
import { offlineForMs } from './failure-detection.ts';
import type { Observations } from './observations.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/**
 * Rounds an age down to whole minutes, hours or days. A view that shows the age changes only when
 * this value does.
 */
export function roundAgeMs(ms: number): number {
  const unitMs = ms >= 2 * DAY_MS ? DAY_MS : ms >= 2 * HOUR_MS ? HOUR_MS : MINUTE_MS;
  return Math.max(0, Math.floor(ms / unitMs) * unitMs);
}

interface OfflineContext {
  readonly observations: Observations;
  readonly nowMs: number;
}

/** Returns `ulm is offline` in the first minute, and later `ulm has been offline for 5m`. */
export function describeOffline(child: string, context: OfflineContext): string {
  return `${child} ${describeSilence(child, context)}`;
}

/** Like `describeOffline`, without the name. */
export function describeSilence(child: string, { nowMs, observations }: OfflineContext): string {
  const link = observations.children.get(child);
  const ageMs = link ? roundAgeMs(offlineForMs(link, nowMs)) : 0;
  if (ageMs === 0) return 'is offline';
  // The child was already offline when this replica began to observe.
  const bound = link?.hasConnected ? '' : 'at least ';
  return `has been offline for ${bound}${formatDuration(ageMs)}`;
}

/** Whether the child has been offline for a minute, which is longer than a reconnection takes. */
export function isLongOffline(child: string, { nowMs, observations }: OfflineContext): boolean {
  const link = observations.children.get(child);
  return link?.session === null && roundAgeMs(offlineForMs(link, nowMs)) > 0;
}

/** Removes the ages from a reason that is kept for a long time, in which they would go stale. */
export function withoutOfflineAges(reason: string): string {
  return reason.replace(/has been offline for (?:at least )?\d\w*/g, 'is offline');
}
