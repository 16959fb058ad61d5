/**
 * The orchestrator's time, from the `Date` headers of its responses.
 *
 *  - dashboard/server-clock: Ages are computed with the orchestrator's clock, not the browser's.
 */
import { signal } from '@preact/signals';

/**
 * The header has whole seconds and a response takes time, so smaller differences are not errors.
 */
const TOLERANCE_MS = 1_500;

let offsetMs = 0;

/** The current time on the orchestrator's clock, updated once a second. */
export const nowMs = signal(Date.now());

export function startClock(): void {
  setInterval(tick, 1_000);
}

export function observeServerTime(header: string | null): void {
  const observedMs = Date.parse(header ?? '') + 500 - Date.now();
  if (Number.isNaN(observedMs) || Math.abs(observedMs - offsetMs) <= TOLERANCE_MS) return;
  offsetMs = observedMs;
  tick();
}

function tick(): void {
  nowMs.value = Date.now() + offsetMs;
}
