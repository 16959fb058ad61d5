/**
 * Decides when a node measures the files of its instances and tasks, which of them get a warning,
 * and which one stops because the disk is nearly full (ADR 0039). A stop frees no space. It only
 * ends the growth, so only a workload that grows is stopped.
 *
 *  - disk/stop-over-limit: A workload with a limit stops only if the disk is low, it is above its
 *    limit, and it has taken a good part of the space that was recently left. The one furthest
 *    above stops.
 *  - disk/stay-stopped: A stopped workload stays stopped until there is room again, or it is within
 *    its limit.
 *  - disk/measure-rarely: While the free space does not change, a workload that is not new is
 *    measured only every `IDLE_MS`, and never if it has no limit.
 *  - disk/stop-only-if-responsible: A workload without a limit stops only if the disk is almost
 *    full and it has caused most of the recent loss of space. If it keeps data, it must also hold
 *    most of the used space.
 */
import { isEqual } from '../base/equal.ts';
import { limits } from '../base/limits/limits.ts';
import { formatBytes, roundBytes } from '../base/quantity.ts';
import type { DiskCapacity, DiskUse, DiskVerdict } from '../model/messages/disk-use.ts';

/** An instance or a task. */
export interface DiskWorkload {
  readonly id: string;
  /** The workload's `resources.disk`, or 0 if it declares none. */
  readonly declaredBytes: number;
  /** The `disk` quota of its namespace, which is the limit of a workload that declares none. */
  readonly quotaBytes: number | null;
  /** The host folders that count towards its use. */
  readonly hostFolders?: readonly string[];
}

/**
 * The free space at one point in time, and the workload's usage at that point, which is null until
 * it has been measured.
 */
interface Baseline {
  readonly freeBytes: number;
  readonly localBytes: number | null;
}

interface Tracked {
  workload: DiskWorkload;
  use: DiskUse | null;
  /** The number of checks since the workload has had a limit. */
  checks: number;
  /** The number of checks since the workload started. */
  age: number;
  /** The baseline from which growth is measured. Every `BASELINE_MS`, it is replaced by `newer`. */
  older: Baseline;
  newer: Baseline;
}

const BASELINE_MS = 600_000;
const IDLE_MS = 900_000;
const MEASURE_MS = 5_000;
/** A new workload is also measured at these checks. Most tasks finish before the first of them. */
const EARLY_CHECKS = [2, 4, 8, 16, 32];
/**
 * The wait between measurements is at least this many times as long as the previous measurement
 * took.
 */
const PAUSE_FACTOR = { roomy: 100, urgent: 4 };
/** Smaller changes of free space or of a workload's files do not count. */
const NOISE_BYTES = 1024 * 1024;

/** Below this much free space, the disk is low. Stopped instances restart at twice as much. */
export function lowBytesOf({ totalBytes }: Pick<DiskCapacity, 'totalBytes'>): number {
  return Math.min(totalBytes / 10, limits.lowDiskMaxBytes);
}

/**
 * For workloads without a limit: the change of free space after which they are measured, the least
 * growth that counts, and the free space below which they can be stopped.
 */
function stepBytesOf(space: DiskCapacity): number {
  return lowBytesOf(space) / 4;
}

export class DiskPressure implements DiskVerdict {
  readonly warnings = new Map<string, string>();
  readonly stops = new Map<string, string>();
  readonly #tracked = new Map<string, Tracked>();
  #space: DiskCapacity;
  #baselineMs: number;
  #isMeasuringAll = false;
  /** The free space when the workloads without a limit were last measured. */
  #unlimitedFreeBytes: number;
  #measured = { atMs: Number.NEGATIVE_INFINITY, tookMs: 0, freeBytes: 0, wasLow: false };

  /**
   * `nowMs` must come from a monotonic clock. `stopped` lists the ids of the workloads that were
   * stopped before a restart.
   */
  constructor(nowMs: number, space: DiskCapacity, stopped: readonly string[]) {
    this.#space = space;
    this.#baselineMs = nowMs;
    this.#unlimitedFreeBytes = space.freeBytes;
    for (const id of stopped)
      this.stops.set(id, `stopped because the disk is nearly full; ${this.#describeCapacity()}`);
  }

  /** Given the free space and all workloads, returns the ids of the workloads to measure now. */
  check(nowMs: number, space: DiskCapacity, workloads: readonly DiskWorkload[]): readonly string[] {
    this.#track(workloads);
    this.#space = space;
    if (space.freeBytes >= 2 * lowBytesOf(space)) this.stops.clear(); // disk/stay-stopped
    // Record the recovery now, because the disk may be full again by the next measurement.
    if (!this.#isLow) this.#measured.wasLow = false;
    // Keep the baselines while the disk is low, so that growth accumulates and even a slow leak is
    // found.
    if (!this.#isLow && nowMs - this.#baselineMs >= BASELINE_MS) this.#advanceBaselines(nowMs);
    this.#isMeasuringAll = this.#isDue(nowMs);
    const hasMoved = Math.abs(space.freeBytes - this.#unlimitedFreeBytes) >= stepBytesOf(space);
    const areUnlimitedDue = this.#isMeasuringAll && (hasMoved || this.#isLow);
    if (areUnlimitedDue) this.#unlimitedFreeBytes = space.freeBytes;
    return [...this.#tracked.values()]
      .filter(({ checks, workload }) =>
        limitOf(workload) === null
          ? areUnlimitedDue
          : this.#isMeasuringAll || EARLY_CHECKS.includes(checks),
      )
      .map(({ workload }) => workload.id);
  }

  /** Records the result of a measurement. `uses` omits the workloads that could not be measured. */
  measured(nowMs: number, tookMs: number, space: DiskCapacity, uses: ReadonlyMap<string, DiskUse>) {
    // Keep the free space from before the measurement, so that a change during it triggers another
    // one.
    if (this.#isMeasuringAll)
      this.#measured = {
        atMs: nowMs,
        tookMs,
        freeBytes: this.#space.freeBytes,
        wasLow: this.#isLow,
      };
    this.#space = space;
    for (const [id, use] of uses) {
      const tracked = this.#tracked.get(id);
      if (!tracked) continue;
      tracked.use = use;
      tracked.older = withUse(tracked.older, tracked, use, space);
      tracked.newer = withUse(tracked.newer, tracked, use, space);
      this.#judge(tracked);
    }
    if (this.#isLow && this.#isMeasuringAll) this.#stopWorst(nowMs);
  }

  get #isLow(): boolean {
    return this.#space.freeBytes < lowBytesOf(this.#space);
  }

  /** Whether all workloads are due to be measured (disk/measure-rarely). */
  #isDue(nowMs: number): boolean {
    const { atMs, freeBytes, tookMs, wasLow } = this.#measured;
    const pausedMs = nowMs - atMs;
    const hasChanged = Math.abs(this.#space.freeBytes - freeBytes) >= NOISE_BYTES;
    if (this.#isLow && !wasLow) return true;
    const isAnyNew = [...this.#tracked.values()].some(
      ({ age, checks }) => age === 1 || checks === 1,
    );
    if (this.#isLow && (hasChanged || isAnyNew)) return pausedMs >= tookMs * PAUSE_FACTOR.urgent;
    return pausedMs >= Math.max(hasChanged ? MEASURE_MS : IDLE_MS, tookMs * PAUSE_FACTOR.roomy);
  }

  #track(workloads: readonly DiskWorkload[]): void {
    const ids = new Set(workloads.map(({ id }) => id));
    for (const table of [this.#tracked, this.warnings, this.stops])
      for (const id of table.keys()) if (!ids.has(id)) table.delete(id);
    // Use the free space of the previous check, when a new workload had not written anything yet.
    const first = { freeBytes: this.#space.freeBytes, localBytes: null };
    for (const workload of workloads) {
      const known = this.#tracked.get(workload.id);
      // Start over if the workload's host folders have changed, because the difference in size
      // would otherwise count as growth.
      const tracked =
        known && isEqual(known.workload.hostFolders, workload.hostFolders)
          ? known
          : { workload, use: null, checks: 0, age: known?.age ?? 0, older: first, newer: first };
      tracked.workload = workload;
      tracked.age += 1;
      // If space was freed before the first measurement, reset the baseline, because this workload
      // may have filled that space too.
      if (tracked.use === null && first.freeBytes > tracked.older.freeBytes) {
        tracked.older = first;
        tracked.newer = first;
      }
      if (limitOf(workload) !== null) tracked.checks += 1;
      this.#tracked.set(workload.id, tracked);
      this.#judge(tracked);
    }
  }

  #judge(tracked: Tracked): void {
    const { declaredBytes, id } = tracked.workload;
    const excess = excessOf(tracked);
    if (excess !== null && excess <= 0) this.stops.delete(id); // disk/stay-stopped
    if (declaredBytes > 0 && (excess ?? 0) > 0)
      this.warnings.set(id, `disk use exceeds ${describeLimit(tracked.workload)}`);
    else this.warnings.delete(id);
  }

  /**
   * Stops the workload that is most responsible for filling the disk, if any (disk/stop-over-limit
   * and disk/stop-only-if-responsible).
   */
  #stopWorst(nowMs: number): void {
    const lowBytes = lowBytesOf(this.#space);
    const hasGrown = (one: Tracked) =>
      growthOf(one) >= Math.max(NOISE_BYTES, Math.min(one.older.freeBytes, lowBytes) / 4);
    const running = [...this.#tracked.values()].filter(
      ({ workload }) => !this.stops.has(workload.id),
    );
    const [furthest] = running
      .filter((one) => (excessOf(one) ?? 0) > 0 && hasGrown(one))
      .sort((a, b) => (excessOf(b) ?? 0) - (excessOf(a) ?? 0));
    const worst = furthest ?? running.find((one) => fillsDiskWithoutLimit(one, this.#space));
    if (!worst?.use) return;
    const limit = furthest ? `above ${describeLimit(worst.workload)}` : 'and has no resources.disk';
    const use = `it uses ${roundBytes(worst.use.bytes)}, ${limit}`;
    const reason = `stopped because the disk is nearly full: ${use}; ${this.#describeCapacity()}`;
    this.stops.set(worst.workload.id, reason);
    // Reset the baselines. The disk stays low after the stop, and another workload should be
    // stopped only for what it writes from now on.
    this.#advanceBaselines(nowMs);
    this.#advanceBaselines(nowMs);
  }

  #advanceBaselines(nowMs: number): void {
    this.#baselineMs = nowMs;
    for (const tracked of this.#tracked.values()) {
      tracked.older = tracked.newer;
      const localBytes = tracked.use?.localBytes;
      tracked.newer = { freeBytes: this.#space.freeBytes, localBytes: localBytes ?? null };
    }
  }

  #describeCapacity(): string {
    return `it can run again when ${roundBytes(2 * lowBytesOf(this.#space))} is free`;
  }
}

function limitOf({ declaredBytes, quotaBytes }: DiskWorkload): number | null {
  return declaredBytes > 0 ? declaredBytes : quotaBytes;
}

function describeLimit({ declaredBytes, quotaBytes }: DiskWorkload): string {
  return declaredBytes > 0
    ? `resources.disk (${formatBytes(declaredBytes)})`
    : `the disk quota of its namespace (${formatBytes(quotaBytes ?? 0)})`;
}

/**
 * Returns how many bytes the workload uses beyond its limit, or null if it has no limit or has not
 * been measured yet.
 */
function excessOf({ use, workload }: Tracked): number | null {
  const limit = limitOf(workload);
  return use === null || limit === null ? null : use.bytes - limit;
}

function growthOf({ older, use }: Tracked): number {
  return use === null ? 0 : use.localBytes - (older.localBytes ?? use.localBytes);
}

/**
 * Whether a workload without a limit is responsible for the disk being almost full
 * (disk/stop-only-if-responsible).
 */
function fillsDiskWithoutLimit(tracked: Tracked, space: DiskCapacity): boolean {
  const { older, use, workload } = tracked;
  const stepBytes = stepBytesOf(space);
  if (use === null || limitOf(workload) !== null || space.freeBytes >= stepBytes) return false;
  const growth = growthOf(tracked);
  if (growth < stepBytes || growth <= (older.freeBytes - space.freeBytes) / 2) return false;
  return !use.keepsData || use.localBytes > (space.totalBytes - space.freeBytes) / 2;
}

/**
 * Estimates a workload's usage at the baseline from its first measurement. A new instance may have
 * an old volume, so its growth is capped at the space that the disk has lost since the baseline. If
 * a workload without a limit is first measured long after its start, none of its usage counts as
 * growth.
 */
function withUse(
  baseline: Baseline,
  { age, workload }: Tracked,
  { localBytes }: DiskUse,
  space: DiskCapacity,
): Baseline {
  if (baseline.localBytes !== null) return baseline;
  if (limitOf(workload) === null && age > Math.max(...EARLY_CHECKS))
    return { freeBytes: space.freeBytes, localBytes };
  const lostBytes = Math.max(0, baseline.freeBytes - space.freeBytes);
  return { ...baseline, localBytes: Math.max(0, localBytes - lostBytes) };
}
