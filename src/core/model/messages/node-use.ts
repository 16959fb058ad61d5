/**
 * The CPU, memory and disk usage of a node. Each node reports it once a minute, and its
 * orchestrator keeps the readings in memory for a while.
 */
import * as z from 'zod/mini';

export const USED_RESOURCES = ['cpu', 'memory', 'disk'] as const;
export type UsedResource = (typeof USED_RESOURCES)[number];

const percent = z.int().check(z.minimum(0), z.maximum(100));

/** The load is capped at this value, so that it fits into a byte. */
export const LOAD_MAX_PERCENT = 250;

/**
 * Percentages: the mean CPU usage since the previous reading, and the current usage of memory and
 * disk.
 */
export const nodeUseSchema = z.strictObject({
  cpu: percent,
  memory: percent,
  disk: percent,
  /** The one-minute load average per core, in percent. */
  load: z.optional(z.int().check(z.minimum(0), z.maximum(LOAD_MAX_PERCENT))),
});
export type NodeUse = z.output<typeof nodeUseSchema>;

/** The time between two readings. */
export const READING_MS = 60_000;

/** How long a reading counts as current, if its sender reports every `heartbeatMs`. */
export function readingValidMs(heartbeatMs: number): number {
  return READING_MS + Math.max(READING_MS, heartbeatMs);
}

const figuresSchema = z.strictObject({
  mean: percent,
  /** The 95th percentile: only one reading in twenty was higher. */
  p95: percent,
  max: percent,
});
export type UseFigures = z.output<typeof figuresSchema>;

/**
 * The history and statistics of one resource. A statistic is null if there was no reading in its
 * period.
 */
const seriesSchema = z.strictObject({
  lastHour: z.nullable(figuresSchema),
  all: z.nullable(figuresSchema),
  /** One reading for each minute, the newest last. Null for a minute without a reading. */
  readings: z.array(z.nullable(percent)),
});
export type UseSeries = z.output<typeof seriesSchema>;

/** The resource usage of a node, as its orchestrator knows it. */
export const nodeUsageViewSchema = z.strictObject({
  name: z.string(),
  /** When the newest reading arrived, or null if there is none yet. */
  lastReadingMs: z.nullable(z.number()),
  /** How long readings are kept. */
  retentionMs: z.number(),
  /** The usage history of each resource, or null until the first reading arrives. */
  use: z.nullable(z.strictObject({ cpu: seriesSchema, memory: seriesSchema, disk: seriesSchema })),
});
export type NodeUsageView = z.output<typeof nodeUsageViewSchema>;
