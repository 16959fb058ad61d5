/**
 * Keeps checking what the node depends on. The checks only read, so an idle node writes nothing.
 *
 * Invariant:
 *  - conditions/warnings-linger: A warning ends only after it has been absent for five minutes, so
 *    a value near its threshold causes one event and one alert. A missing address is exempt,
 *    because each boot before DHCP would raise an alert.
 */

import type { MachineLoop, ProbeHandle } from '../../../async/machine-loop.ts';
import { CLOCK_SKEW_MAX_MS } from '../../../core/base/clock-history.ts';
import { formatDuration } from '../../../core/base/duration.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { type ConditionFindings, ruleOf } from '../../../core/model/conditions.ts';
import type { RuntimeName } from '../../../core/model/spec/service.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { RuntimeChecks, type RuntimeChecksComponents } from './runtime-checks.ts';

const CHECK_INTERVAL_MS = 10_000;
const WARNING_LINGER_MS = 300_000;
/** A single ping can fail while the engine restarts. A ping that times out counts as two. */
const ENGINE_FAILURES_MIN = 2;
const SKEW_UNITS_MS = [86_400_000, 3_600_000, 60_000];

export interface ConditionMonitorComponents extends Omit<RuntimeChecksComponents, 'changed'> {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** The checks that have their result at once. */
  readonly inspect: () => ConditionFindings;
  /** Rejects if the container engine is down. Returns undefined if the node does not use one. */
  readonly pingEngine: () => Promise<void> | undefined;
  readonly changed: (findings: ConditionFindings) => void;
}

export class ConditionMonitor {
  readonly #components: ConditionMonitorComponents;
  readonly #runtimeChecks: RuntimeChecks;
  /** The present conditions by type, with the last time at which each was seen. */
  readonly #present = new Map<string, { readonly detail: string; readonly seenMs: number }>();
  #reported: ConditionFindings = {};
  /** The parent's time minus the monotonic time. Null while the parent is offline. */
  #parentOffsetMs: number | null = null;
  #lastOffsetMs: number | null = null;
  #engineFailures = 0;
  #probes: readonly ProbeHandle[] = [];

  constructor(components: ConditionMonitorComponents) {
    this.#components = components;
    this.#runtimeChecks = new RuntimeChecks({ ...components, changed: () => this.check() });
  }

  start(): void {
    const { loop } = this.#components;
    this.#probes = [
      loop.add({
        subject: 'the container engine',
        everyMs: CHECK_INTERVAL_MS,
        run: () => this.#pingEngine(),
        onTimeout: () => this.#setEngineFailures(ENGINE_FAILURES_MIN),
      }),
      loop.add({ subject: 'the conditions', everyMs: CHECK_INTERVAL_MS, run: () => this.check() }),
    ];
    this.check();
  }

  close(): void {
    for (const probe of this.#probes) probe.remove();
    this.#probes = [];
  }

  /** Notes the time that the parent has sent, or null if the link has closed. */
  setParentTime(timeMs: number | null): void {
    this.#parentOffsetMs = timeMs === null ? null : timeMs - this.#components.clock.elapsedMs();
    this.#lastOffsetMs = this.#parentOffsetMs ?? this.#lastOffsetMs;
  }

  /**
   * How far the clock is ahead of the root's, in whole minutes so that it stays the same between
   * sessions. 0 if the difference is tolerated, or if the parent has never sent its time.
   */
  get clockSkewMs(): number {
    const { clock } = this.#components;
    const skewMs = clock.nowMs() - clock.elapsedMs() - (this.#lastOffsetMs ?? Number.NaN);
    return Math.abs(skewMs) > CLOCK_SKEW_MAX_MS ? Math.round(skewMs / 60_000) * 60_000 : 0;
  }

  /** Runs the checks now, because one of their results is known to have changed. */
  check(): void {
    if (this.#probes.length === 0) return;
    const { changed, clock, inspect, logger } = this.#components;
    const seenMs = clock.elapsedMs();
    const found = new Map(Object.entries({ ...inspect(), ...this.#runtimeChecks.inspect() }));
    if (this.#engineFailures >= ENGINE_FAILURES_MIN)
      found.set('EngineDown', 'the container engine is not responding');
    const skewMs = clock.nowMs() - seenMs - (this.#parentOffsetMs ?? Number.NaN);
    if (Math.abs(skewMs) > CLOCK_SKEW_MAX_MS && !found.has('ClockUnset'))
      found.set('ClockSkewed', describeSkew(skewMs));
    for (const [type, detail] of found) {
      // Keep the first description, because each new reading would send a new summary.
      const first = this.#present.get(type)?.detail;
      if (first === undefined) logger.warn({ condition: type }, detail);
      this.#present.set(type, { detail: first ?? detail, seenMs });
    }
    for (const [type, last] of this.#present) {
      const lingers = ruleOf({ type }).severity === 'warning' && type !== 'AddressMissing';
      const lingerMs = lingers ? WARNING_LINGER_MS : 0;
      if (found.has(type) || seenMs - last.seenMs < lingerMs) continue;
      this.#present.delete(type);
      logger.info({ condition: type }, 'condition resolved');
    }
    const findings = Object.fromEntries(
      [...this.#present].map(([type, one]) => [type, one.detail]),
    );
    if (isEqual(findings, this.#reported)) return;
    this.#reported = findings;
    changed(findings);
  }

  /**
   * Looks for the cause of an instance's failure on the node. At the usual interval, a version
   * would use up its `maxFailures` before the fault is known.
   */
  investigate(runtime: RuntimeName | undefined): void {
    if (runtime) this.#runtimeChecks.noteFailure(runtime);
    for (const probe of this.#probes) probe.wake();
  }

  #pingEngine(): Promise<void> | undefined {
    const ping = this.#components.pingEngine();
    if (!ping) this.#engineFailures = 0;
    return ping?.then(
      () => this.#setEngineFailures(0),
      () => this.#setEngineFailures(this.#engineFailures + 1),
    );
  }

  #setEngineFailures(failures: number): void {
    if (failures === this.#engineFailures) return;
    this.#engineFailures = failures;
    this.check();
  }
}

function describeSkew(skewMs: number): string {
  const unitMs = SKEW_UNITS_MS.find((ms) => Math.abs(skewMs) >= 2 * ms) ?? 1;
  const amount = formatDuration(Math.round(Math.abs(skewMs) / unitMs) * unitMs);
  return `the clock is ${amount} ${skewMs > 0 ? 'ahead of' : 'behind'} the root's`;
}
