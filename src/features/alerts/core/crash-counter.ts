/** Notices the crashes of a service's instances, including those between two checks. */

import type { InstanceState } from '../../../core/model/instance-state.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';

/** Crashes within this time count as one, because a program may crash until its database is up. */
const BURST_MS = 60_000;
/** How long a crash is reported. It covers a check, and its repetition before a decision. */
const RECENT_MS = 10_000;
const LOOP_BURSTS = 3;
const LOOP_WINDOW_MS = 15 * 60_000;
const MEANT_TO_RUN: readonly InstanceState[] = ['STARTING', 'RUNNING', 'FAILED'];

interface Crashes {
  readonly restarts: number;
  readonly lastAtMs: number;
  /** When the latest bursts began, oldest first. */
  readonly burstsAtMs: readonly number[];
}

export class CrashCounter {
  #byInstance = new Map<string, Crashes>();

  /** Returns the cause if an instance is in a crash loop, or has just crashed. */
  count(
    instances: readonly InstanceRecord[],
    { nowMs, observations }: ViewContext,
  ): { readonly isLoop: boolean; readonly reason: string } | null {
    const before = this.#byInstance;
    this.#byInstance = new Map();
    let found: ReturnType<CrashCounter['count']> = null;
    for (const instance of instances) {
      const report = instance.leaving === null ? observations.reportOf(instance) : null;
      if (!report?.lastFailure || !MEANT_TO_RUN.includes(report.state)) continue;
      const { restarts } = report;
      const known = before.get(instance.id);
      // A failure that is seen for the first time may be older than this replica's observations.
      const hasCrashed = known
        ? restarts > known.restarts
        : Math.abs(nowMs - report.lastFailure.atMs) < BURST_MS;
      const bursts = (known?.burstsAtMs ?? []).filter(
        (atMs) => Math.abs(nowMs - atMs) < LOOP_WINDOW_MS,
      );
      if (hasCrashed && nowMs - (bursts.at(-1) ?? -Infinity) >= BURST_MS) bursts.push(nowMs);
      const lastAtMs = hasCrashed ? nowMs : (known?.lastAtMs ?? -Infinity);
      this.#byInstance.set(instance.id, {
        restarts,
        lastAtMs,
        burstsAtMs: bursts.slice(-LOOP_BURSTS),
      });
      const isLoop = bursts.length >= LOOP_BURSTS;
      if (isLoop || (Math.abs(nowMs - lastAtMs) < RECENT_MS && !found))
        found = { isLoop, reason: `${instance.child}: ${report.lastFailure.reason}` };
    }
    return found;
  }
}
