/** Converts the API's readings into chart series. */
import type { ReadingsView } from '../../../src/core/model/views/readings-view.ts';

export type ReadingField = keyof ReadingsView['series'];

export interface ChartSeries {
  readonly seconds: number[];
  readonly values: (number | null)[];
  /** The capacity or the reservation, as a dashed line. */
  readonly limits: (number | null)[];
}

/** The minimum number of time steps on a chart. A shorter history is padded to this length. */
const STEPS_MIN = 10;

/**
 * Builds a chart series from the last `spanMs` of the readings. If `limit` is null, the field is a
 * percentage.
 */
export function seriesOf(
  { firstMs, stepMs, series }: ReadingsView,
  [field, limit]: readonly [ReadingField, ReadingField | null],
  spanMs: number,
): ChartSeries {
  const { length } = series[field];
  const count = Math.max(STEPS_MIN, Math.min(length, Math.round(spanMs / stepMs)));
  const indexes = Array.from({ length: count }, (_, index) => length - count + index);
  return {
    seconds: indexes.map((index) => (firstMs + index * stepMs) / 1000),
    values: indexes.map((index) => series[field][index] ?? null),
    limits: indexes.map((index) => (limit === null ? 100 : (series[limit][index] ?? null))),
  };
}

/** Formats a timestamp to the minute, in the browser's time zone. */
export function formatMinute(seconds: number): string {
  return new Date(seconds * 1000).toTimeString().slice(0, 5);
}
