/**
 * Records where a self-organising service added an instance for its users, and the back-off for the
 * next addition if that did not help.
 */
import { backOffMs } from '../../../core/base/back-off.ts';
import { distanceKm } from '../../../core/capacity/geo.ts';
import type { Position } from '../../../core/model/spec/service.ts';
import type {
  Addition,
  PlaceOfAdditions,
  ServiceRecord,
} from '../../../core/orchestrator/state/records.ts';
import { GROUP_RADIUS_KM } from './groups.ts';

/** The back-off before a second instance is added for the same place. It doubles each time. */
const PAUSE_MS = 120_000;
const PAUSE_MAX_MS = 3_600_000;
/** How many of the most recent places a service remembers. */
const REMEMBERED = 64;

export function isAdditionPaused(
  { additions }: ServiceRecord,
  { near }: Addition,
  nowMs: number,
): boolean {
  const before = near && placeNear(additions, near);
  // If the clock was set back, `atMs` may be far in the future.
  return before ? Math.abs(nowMs - before.atMs) < pauseMs(before) : false;
}

export function noteAddition(service: ServiceRecord, near: Position, atMs: number): void {
  const before = placeNear(service.additions, near);
  // Reset the back-off if the last addition helped for a long time, because this is then a new
  // need.
  const isInARow = before && atMs - before.atMs < 2 * pauseMs(before);
  const added = { position: near, atMs, count: isInARow ? before.count + 1 : 1 };
  const others = (service.additions ?? []).filter((one) => one !== before);
  service.additions = [...others, added].slice(-REMEMBERED);
}

function placeNear(
  additions: readonly PlaceOfAdditions[] = [],
  position: Position,
): PlaceOfAdditions | undefined {
  return additions.find((one) => distanceKm(one.position, position) <= GROUP_RADIUS_KM);
}

function pauseMs({ count }: PlaceOfAdditions): number {
  return backOffMs(count - 1, PAUSE_MS, PAUSE_MAX_MS);
}
