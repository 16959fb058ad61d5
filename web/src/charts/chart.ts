/** Draws one metric over time. Import it with `await import()`, because uPlot is large. */
import 'uplot/dist/uPlot.min.css';
import uPlot from 'uplot';
import { type ChartSeries, formatMinute } from './series.ts';

export interface ChartLook {
  readonly width: number;
  readonly height: number;
  readonly format: (value: number) => string;
  /** Ticks are multiples of a power of two. */
  readonly isBinary: boolean;
  /** `index` is null when the pointer leaves the chart. */
  readonly onPoint: (index: number | null) => void;
}

const FONT = '10px Inter, system-ui, sans-serif';
const POWERS_OF_TWO = Array.from({ length: 60 }, (_, exponent) => 2 ** exponent);

/** Draws a chart into `element`, and returns a function that removes it. */
export function drawChart(element: HTMLElement, series: ChartSeries, look: ChartLook): () => void {
  const { width, height, format, isBinary, onPoint } = look;
  // A canvas cannot read CSS variables, so the colours come from the element's properties.
  const { color, borderColor, accentColor } = getComputedStyle(element);
  const axis = { stroke: color, font: FONT, ticks: { show: false }, gap: 3 };
  const chart = new uPlot(
    {
      width,
      height,
      padding: [10, 20, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false }, sync: { key: 'readings' } },
      scales: { y: { range: (_chart, _min, max) => [0, max || 1] } },
      axes: [
        {
          ...axis,
          size: 22,
          gap: 8,
          space: 55,
          grid: { show: false },
          values: (_, ticks) => ticks.map(formatMinute),
        },
        {
          ...axis,
          size: 46,
          space: 22,
          grid: { stroke: borderColor, width: 1 },
          values: (_, ticks) => ticks.map((tick) => (tick === 0 ? '0' : format(tick))),
          ...(isBinary && { incrs: POWERS_OF_TWO }),
        },
      ],
      series: [
        {},
        {
          stroke: accentColor,
          width: 1.5,
          fill: `color-mix(in srgb, ${accentColor} 14%, transparent)`,
          // Draw isolated readings as dots, because they are not part of any line.
          points: { show: false, size: 4, fill: accentColor, filter: () => lonely(series.values) },
        },
        { stroke: color, dash: [3, 3], points: { show: false } },
      ],
      hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    },
    [series.seconds, series.values, series.limits],
    element,
  );
  return () => chart.destroy();
}

function lonely(values: readonly (number | null)[]): number[] {
  const has = (index: number) => typeof values[index] === 'number';
  return [...values.keys()].filter((index) => has(index) && !has(index - 1) && !has(index + 1));
}
