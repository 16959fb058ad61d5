/** Plots of a figure over a size, both on a logarithmic scale (ADR 0012). */
import { linePlot, type Series } from './plot.ts';
import type { Axis } from './scale.ts';

/**
 * The slope of the line through the points, by least squares of their logarithms. 0: the figure
 * does not depend on the size. 1: it is proportional to the size.
 */
export function exponentOfGrowth(points: Series['points']): number {
  const logs = points.map(([x, y]) => [Math.log(x), Math.log(y)] as const);
  const meanX = logs.reduce((sum, [x]) => sum + x, 0) / logs.length;
  const covariance = logs.reduce((sum, [x, y]) => sum + (x - meanX) * y, 0);
  const variance = logs.reduce((sum, [x]) => sum + (x - meanX) ** 2, 0);
  return Math.round((100 * covariance) / variance) / 100 || 0;
}

export interface GrowthPlot {
  readonly title: string;
  readonly xLabel: string;
  readonly yLabel: string;
  readonly series: readonly Series[];
}

/** The legend has the exponent of each series. */
export function growthPlot({ series, title, xLabel, yLabel }: GrowthPlot): string {
  const points = series.flatMap((one) => one.points);
  return linePlot({
    title,
    x: axisAround(
      xLabel,
      points.map(([x]) => x),
    ),
    y: axisAround(
      yLabel,
      points.map(([, y]) => y),
    ),
    series: series.map((one) => ({
      ...one,
      name: `${one.name}: exponent ${exponentOfGrowth(one.points).toFixed(2)}`,
    })),
    hasDots: true,
  });
}

function axisAround(label: string, values: readonly number[]): Axis {
  return { label, scale: 'log', from: Math.min(...values) / 1.5, to: Math.max(...values) * 1.5 };
}
