/** The readings of one node over time, in four bytes for each minute: 24 hours take 6 kB. */
import {
  type NodeUsageView,
  type NodeUse,
  READING_MS,
  readingValidMs,
  USED_RESOURCES,
  type UsedResource,
  type UseFigures,
  type UseSeries,
} from '../model/messages/node-use.ts';
import { GAP, MinuteRows } from './minute-rows.ts';

/** The size of a row: one byte for each resource, plus one for the load. */
const WIDTH = USED_RESOURCES.length + 1;
const READINGS_PER_HOUR = 3_600_000 / READING_MS;

export class UseHistory {
  readonly #rows = new MinuteRows(WIDTH);
  #validMs = readingValidMs(0);

  /**
   * Adds a reading, replacing any from the same minute, such as the one that a node resends after
   * reconnecting. `retentionMs` sets how long readings are kept from now on, and
   * `heartbeatMs` is the longest time between the node's reports.
   */
  add(use: NodeUse, nowMs: number, retentionMs: number, heartbeatMs = 0): void {
    const row = [use.cpu, use.memory, use.disk, use.load ?? GAP];
    // A batch stands for every minute since the previous one.
    const minutes = Math.round((nowMs - this.lastReadingMs) / READING_MS);
    const isBatch = heartbeatMs > READING_MS && this.latest(nowMs) !== null;
    for (let ago = isBatch ? minutes - 1 : 0; ago > 0; ago -= 1)
      this.#rows.add(row, nowMs - ago * READING_MS, retentionMs);
    this.#rows.add(row, nowMs, retentionMs);
    this.#validMs = readingValidMs(heartbeatMs);
  }

  get lastReadingMs(): number {
    return this.#rows.lastMs;
  }

  /** Returns one reading per minute up to `lastReadingMs`, with null for minutes without one. */
  all(): (NodeUse | null)[] {
    return this.#rows.rows().map((row) => row && useIn(row));
  }

  /** The current usage, or null if the last reading is too old. */
  latest(nowMs: number): NodeUse | null {
    if (this.#rows.minutes === 0 || nowMs - this.lastReadingMs > this.#validMs) return null;
    return useIn(this.#rows.bytes.subarray(-WIDTH));
  }

  /**
   * The mean over the last `minutes`. Null if the history does not reach back that far, or half of
   * the readings are missing.
   */
  recentMean(resource: UsedResource, minutes: number, nowMs: number): number | null {
    const wanted = Math.min(minutes, this.#rows.bytes.length / WIDTH);
    if (this.#rows.minutes < wanted || this.latest(nowMs) === null) return null;
    // A plain loop for speed, because alerts call this method for every node.
    let sum = 0;
    let known = 0;
    for (let at = this.#first(resource, wanted); at < this.#rows.bytes.length; at += WIDTH) {
      const byte = this.#rows.bytes[at] ?? GAP;
      if (byte === GAP) continue;
      sum += byte;
      known += 1;
    }
    return known * 2 > wanted ? sum / known : null;
  }

  view(nowMs: number): Pick<NodeUsageView, 'lastReadingMs' | 'use'> {
    if (this.#rows.minutes === 0) return { lastReadingMs: null, use: null };
    const minutesAgo = Math.max(0, Math.floor((nowMs - this.lastReadingMs) / READING_MS));
    const uses = this.all();
    const series = (resource: UsedResource): UseSeries => {
      const readings = uses.map((use) => use?.[resource] ?? null);
      const first = readings.length - Math.max(0, READINGS_PER_HOUR - minutesAgo);
      const lastHour = figuresOf(readings.slice(Math.max(0, first)));
      return { lastHour, all: figuresOf(readings), readings };
    };
    return {
      lastReadingMs: this.lastReadingMs,
      use: { cpu: series('cpu'), memory: series('memory'), disk: series('disk') },
    };
  }

  /** Returns the byte offset of the first reading of `resource` within the last `minutes`. */
  #first(resource: UsedResource, minutes: number): number {
    return this.#rows.bytes.length - minutes * WIDTH + USED_RESOURCES.indexOf(resource);
  }
}

function useIn([cpu = 0, memory = 0, disk = 0, load = GAP]: Uint8Array): NodeUse {
  return load === GAP ? { cpu, memory, disk } : { cpu, memory, disk, load };
}

/**
 * Computes the mean, the 95th percentile and the maximum of the readings. Returns null if there are
 * none.
 */
function figuresOf(readings: readonly (number | null)[]): UseFigures | null {
  const sorted = readings.filter((reading) => reading !== null).sort((a, b) => a - b);
  const max = sorted.at(-1);
  if (max === undefined) return null;
  const p95 = sorted[Math.ceil(sorted.length * 0.95) - 1] ?? max;
  const mean = sorted.reduce((sum, reading) => sum + reading, 0) / sorted.length;
  return { mean: Math.round(mean), p95, max };
}
