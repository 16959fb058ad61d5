/** The latest readings of nodes, clusters and services, in Prometheus base units. */
import { Gauge, type Registry } from 'prom-client';
import type { Reading } from '../../core/model/messages/readings.ts';
import type { LatestReadings } from '../../core/orchestrator/views/reading-sums.ts';

interface FigureMetric {
  readonly name: string;
  readonly help: string;
  readonly divisor: number;
}

const METRICS: Readonly<Record<keyof Reading, FigureMetric>> = {
  cpuMilli: { name: 'cpu_used_cores', help: 'Cores in use', divisor: 1000 },
  totalCpuMilli: { name: 'cpu_cores', help: 'Cores offered or reserved', divisor: 1000 },
  memoryBytes: { name: 'memory_used_bytes', help: 'Memory in use', divisor: 1 },
  totalMemoryBytes: { name: 'memory_bytes', help: 'Memory offered or reserved', divisor: 1 },
  diskPercent: { name: 'disk_use_ratio', help: 'Use of the fullest disk', divisor: 100 },
  loadPercent: { name: 'load_ratio', help: 'Load average per core', divisor: 100 },
};

/**
 * Registers the metrics, and returns a function to call before each scrape to update their values.
 */
export function addReadingMetrics(registry: Registry): (latest: LatestReadings) => void {
  const figures = Object.keys(METRICS) as (keyof Reading)[];
  const gauges = (['node', 'cluster', 'service'] as const).flatMap((kind) =>
    figures.map((figure) => {
      const gauge = new Gauge({
        name: `tendril_${kind}_${METRICS[figure].name}`,
        help: `${METRICS[figure].help}, by ${kind}.`,
        labelNames: [kind],
        registers: [registry],
      });
      return { kind, figure, gauge };
    }),
  );
  return (latest) => {
    for (const { figure, gauge, kind } of gauges) {
      gauge.reset();
      for (const [name, reading] of latest[`${kind}s`])
        gauge.set({ [kind]: name }, reading[figure] / METRICS[figure].divisor);
    }
  };
}
