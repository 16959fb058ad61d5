/**
 * Tracks the instances that were starting when tendril crashed, since one of them may be the cause.
 * These suspects start one at a time, so that another crash identifies the culprit. After two
 * crashes its start is delayed rather than abandoned, because an external kill looks the same as a
 * crash.
 */
import { backOffMs } from '../base/back-off.ts';
import { formatDuration } from '../base/duration.ts';
import type { InstanceOnNode } from './instance-on-node.ts';

/** The delay after the second crash. It doubles with each further crash ... */
const DELAY_MS = 5 * 60_000;
/** ... up to this limit. */
const DELAY_MAX_MS = 3_600_000;
/** A start that crashes tendril does so quickly, so the next suspect may start after this time. */
const SUSPECT_ALONE_MS = 2_000;

export class CrashedStarts {
  /** The suspect that started last. */
  #latest: { readonly instance: InstanceOnNode; readonly startedAtMs: number } | null = null;

  /**
   * Records the consecutive `crashes` during starts of `instance`, and delays its next start if
   * necessary.
   */
  restore(instance: InstanceOnNode, crashes: number, nowMs: number): void {
    if (instance.isProcessRunning || instance.refusal !== null) return;
    instance.startCrashes = crashes;
    const delayMs = delayAfter(crashes);
    if (delayMs === 0) return;
    instance.setState('FAILED', nowMs, { reason: delayReason(crashes) });
    instance.nextStartAtMs = nowMs + delayMs;
  }

  startBegins(instance: InstanceOnNode, nowMs: number): void {
    if (instance.startCrashes > 0) this.#latest = { instance, startedAtMs: nowMs };
  }

  /** Whether `instance` is a suspect and has to wait because another suspect is starting. */
  mustWait(instance: InstanceOnNode, nowMs: number): boolean {
    const latest = this.#latest;
    if (latest === null || instance.startCrashes === 0 || instance.isProcessRunning) return false;
    return latest.instance.isBusy && Math.abs(nowMs - latest.startedAtMs) < SUSPECT_ALONE_MS;
  }

  /** The latest time at which a suspect that is waiting at `nowMs` may start. */
  waitEndsMs(nowMs: number): number {
    return nowMs + SUSPECT_ALONE_MS;
  }
}

function delayAfter(crashes: number): number {
  return crashes < 2 ? 0 : backOffMs(crashes - 2, DELAY_MS, DELAY_MAX_MS);
}

function delayReason(crashes: number): string {
  return `tendril crashed ${crashes === 2 ? 'twice' : `${crashes} times`} while starting this instance, and waits ${formatDuration(delayAfter(crashes))} before the next attempt; see its log on the node`;
}
