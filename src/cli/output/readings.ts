/** Formats the readings of a node, a cluster or a service for `tendril top --history`. */
import type { ReadingsView } from '../../core/model/views/readings-view.ts';
import { formatAge } from './age.ts';
import { readableBytes, readableCpu, readablePercent } from './amounts.ts';
import { formatTable } from './table.ts';

type Values = readonly (number | null)[];

const BARS = '▁▂▃▄▅▆▇█';
/** With this many bars, the table fits into 80 columns. */
const BARS_MAX = 36;

export function formatReadings({ series, stepMs }: ReadingsView, lineWidth?: number): string {
  const percent = (value: number) => readablePercent(value / 100);
  const time = formatAge(series.cpuMilli.length * stepMs).toUpperCase();
  return formatTable(
    {
      head: ['', 'LAST', 'MEAN', 'MAX', 'TOTAL', `OVER ${time}`],
      rows: [
        ['cpu', ...cellsOf(series.cpuMilli, readableCpu, series.totalCpuMilli)],
        ['memory', ...cellsOf(series.memoryBytes, readableBytes, series.totalMemoryBytes)],
        ['disk', ...cellsOf(series.diskPercent, percent)],
        ['load', ...cellsOf(series.loadPercent, percent)],
      ],
    },
    lineWidth,
  );
}

function cellsOf(values: Values, format: (value: number) => string, totals: Values = []): string[] {
  const known = knownOf(values);
  const mean = known.reduce((sum, value) => sum + value, 0) / known.length;
  const total = knownOf(totals).at(-1);
  const figures = [known.at(-1) ?? 0, mean, Math.max(...known)].map(format);
  // Values without a total are percentages, so scale their bars to 100.
  const bars = barsOf(values, Math.max(total ?? 100, ...known));
  return [...figures, total === undefined ? '' : format(total), bars];
}

/**
 * Draws the values as a bar chart. Each bar shows the highest value in its interval, or `-` if the
 * interval has none.
 */
function barsOf(values: Values, top: number): string {
  const step = Math.ceil(values.length / BARS_MAX);
  let bars = '';
  for (let end = values.length; end > 0; end -= step) {
    const known = knownOf(values.slice(Math.max(0, end - step), end));
    const height = Math.round(((BARS.length - 1) * Math.max(...known)) / (top || 1));
    bars = `${BARS[height] ?? '-'}${bars}`;
  }
  return bars;
}

function knownOf(values: Values): number[] {
  return values.filter((value) => value !== null);
}
