/**
 * Adds up resource usage readings, and stores their history in ten bytes per minute, or 14 kB per
 * day.
 */
import { LOAD_MAX_PERCENT, type NodeUse, READING_MS } from '../model/messages/node-use.ts';
import type { Reading } from '../model/messages/readings.ts';
import { SUMMARY_MAX } from '../model/messages/resource-vector.ts';
import type { ResourceVector } from '../model/messages/summary.ts';
import type { ReadingsView } from '../model/views/readings-view.ts';
import { MinuteRows } from './minute-rows.ts';

const WIDTH = 10;
const MANTISSA_LIMIT = 2 ** 12;
const EXPONENT_MAX = 15;
/**
 * The base of the exponent in packed amounts. Typical capacities are round numbers in their base,
 * so packing keeps them exact.
 */
const CPU_BASE = 10;
const MEMORY_BASE = 8;

/**
 * Converts a node's usage percentages to a reading with absolute amounts. `total` is the node's
 * capacity.
 */
export function readingOfNode(use: NodeUse, total: ResourceVector): Reading {
  return {
    cpuMilli: Math.round((total.cpuMilli * use.cpu) / 100),
    totalCpuMilli: total.cpuMilli,
    memoryBytes: Math.round((total.memoryBytes * use.memory) / 100),
    totalMemoryBytes: total.memoryBytes,
    diskPercent: use.disk,
    loadPercent: use.load ?? use.cpu,
  };
}

/** Adds two readings. The resulting load is their mean, weighted by their numbers of cores. */
export function addReadings(a: Reading | undefined, b: Reading): Reading {
  if (a === undefined) return b;
  const sum = (one: number, other: number) => Math.min(one + other, SUMMARY_MAX.amount);
  const share = b.totalCpuMilli / (a.totalCpuMilli + b.totalCpuMilli || 1);
  return {
    cpuMilli: sum(a.cpuMilli, b.cpuMilli),
    totalCpuMilli: sum(a.totalCpuMilli, b.totalCpuMilli),
    memoryBytes: sum(a.memoryBytes, b.memoryBytes),
    totalMemoryBytes: sum(a.totalMemoryBytes, b.totalMemoryBytes),
    diskPercent: Math.max(a.diskPercent, b.diskPercent),
    loadPercent: Math.min(LOAD_MAX_PERCENT, (1 - share) * a.loadPercent + share * b.loadPercent),
  };
}

export class ReadingHistory {
  readonly #rows = new MinuteRows(WIDTH);

  /** Adds a reading, replacing any reading of the same minute. */
  add(reading: Reading, nowMs: number, retentionMs: number): void {
    const row = [
      Math.round(reading.diskPercent),
      Math.round(reading.loadPercent),
      ...pack(reading.cpuMilli, CPU_BASE),
      ...pack(reading.totalCpuMilli, CPU_BASE),
      ...pack(reading.memoryBytes, MEMORY_BASE),
      ...pack(reading.totalMemoryBytes, MEMORY_BASE),
    ];
    this.#rows.add(row, minuteOf(nowMs), retentionMs);
  }

  view(nowMs: number, retentionMs: number): ReadingsView {
    const readings = this.#rows.rows().map(
      (row) =>
        row && {
          diskPercent: row[0] ?? 0,
          loadPercent: row[1] ?? 0,
          cpuMilli: unpack(row, 2, CPU_BASE),
          totalCpuMilli: unpack(row, 4, CPU_BASE),
          memoryBytes: unpack(row, 6, MEMORY_BASE),
          totalMemoryBytes: unpack(row, 8, MEMORY_BASE),
        },
    );
    return viewOfReadings(readings, this.#rows.lastMs, nowMs, retentionMs);
  }
}

/**
 * Builds the API view of a usage history. `readings` has one entry per minute up to `lastMs`; the
 * minutes from then until `nowMs` are shown as gaps.
 */
export function viewOfReadings(
  readings: readonly (Reading | null)[],
  lastMs: number,
  nowMs: number,
  retentionMs: number,
): ReadingsView {
  const kept = Math.max(1, Math.ceil(retentionMs / READING_MS));
  const passed = readings.length === 0 ? 0 : (minuteOf(nowMs) - minuteOf(lastMs)) / READING_MS;
  const gaps = Array<null>(Math.min(kept, Math.max(0, passed))).fill(null);
  const all = [...readings, ...gaps].slice(-kept);
  const valuesOf = (figure: keyof Reading) => all.map((reading) => reading?.[figure] ?? null);
  return {
    firstMs: minuteOf(nowMs) - Math.max(0, all.length - 1) * READING_MS,
    stepMs: READING_MS,
    series: {
      cpuMilli: valuesOf('cpuMilli'),
      totalCpuMilli: valuesOf('totalCpuMilli'),
      memoryBytes: valuesOf('memoryBytes'),
      totalMemoryBytes: valuesOf('totalMemoryBytes'),
      diskPercent: valuesOf('diskPercent'),
      loadPercent: valuesOf('loadPercent'),
    },
  };
}

/** The start of the minute that contains `atMs`. */
export function minuteOf(atMs: number): number {
  return Math.floor(atMs / READING_MS) * READING_MS;
}

/**
 * Packs an amount into a two-byte floating-point number, with 4 bits of exponent and 12 of
 * mantissa. The error is at most 0.2 %.
 */
function pack(amount: number, base: number): readonly [number, number] {
  let exponent = 0;
  while (exponent < EXPONENT_MAX && Math.round(amount / base ** exponent) >= MANTISSA_LIMIT)
    exponent += 1;
  const mantissa = Math.min(MANTISSA_LIMIT - 1, Math.round(amount / base ** exponent));
  return [(exponent << 4) | (mantissa >> 8), mantissa & 0xff];
}

function unpack(row: Uint8Array, at: number, base: number): number {
  const [high = 0, low = 0] = row.subarray(at);
  return (((high & 0xf) << 8) | low) * base ** (high >> 4);
}
