/**
 * The use of a node's CPU, memory and disk. Each node reports it once a minute, and its
 * orchestrator keeps the readings in memory for a while.
 */
import * as z from 'zod/mini';

export const USED_RESOURCES = ['cpu', 'memory', 'disk'] as const;
export type UsedResource = (typeof USED_RESOURCES)[number];

const percent = z.int().check(z.minimum(0), z.maximum(100));

/** A higher load counts as this one, so that it fits into a byte. */
export const LOAD_MAX_PERCENT = 250;

/** In percent: the mean of the CPU since the reading before, and the present use of the others. */
export const nodeUseSchema = z.strictObject({
  cpu: percent,
  memory: percent,
  disk: percent,
  /** The load average of the last minute for each core. */
  load: z.optional(z.int().check(z.minimum(0), z.maximum(LOAD_MAX_PERCENT))),
});
export type NodeUse = z.output<typeof nodeUseSchema>;

/** The time between two readings. */
export const READING_MS = 60_000;

const figuresSchema = z.strictObject({
  mean: percent,
  /** The 95th percentile: only one reading in twenty was higher. */
  p95: percent,
  max: percent,
});
export type UseFigures = z.output<typeof figuresSchema>;

/** Figures are null if there was no reading in their time. */
const seriesSchema = z.strictObject({
  lastHour: z.nullable(figuresSchema),
  all: z.nullable(figuresSchema),
  /** One for each minute, the newest last. null: there was none. */
  readings: z.array(z.nullable(percent)),
});
export type UseSeries = z.output<typeof seriesSchema>;

/** What an orchestrator knows of the use of a node. */
export const nodeUsageViewSchema = z.strictObject({
  name: z.string(),
  /** When the newest reading came. null: there is none yet. */
  lastReadingMs: z.nullable(z.number()),
  /** How long readings are kept. */
  retentionMs: z.number(),
  /** null: there is no reading yet. */
  use: z.nullable(z.strictObject({ cpu: seriesSchema, memory: seriesSchema, disk: seriesSchema })),
});
export type NodeUsageView = z.output<typeof nodeUsageViewSchema>;
