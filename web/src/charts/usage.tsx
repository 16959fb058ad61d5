/** CPU, memory, disk and load over time. */
import './usage.css';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { readableBytes, readableCpu } from '../../../src/cli/output/amounts.ts';
import type { ReadingsView } from '../../../src/core/model/views/readings-view.ts';
import { usePolling } from '../api/use-polling.ts';
import { Section } from '../components/page.tsx';
import { Empty } from '../components/states.tsx';
import { useSize } from '../components/use-size.ts';
import { isDark } from '../state/theme.ts';
import { formatMinute, type ReadingField, seriesOf } from './series.ts';

interface ChartedFigure {
  readonly title: string;
  readonly fields: readonly [ReadingField, ReadingField | null];
  readonly format: (value: number) => string;
}

const percent = (value: number) => `${Math.round(value)}%`;
const FIGURES: readonly ChartedFigure[] = [
  { title: 'CPU', fields: ['cpuMilli', 'totalCpuMilli'], format: readableCpu },
  { title: 'Memory', fields: ['memoryBytes', 'totalMemoryBytes'], format: readableBytes },
  { title: 'Disk', fields: ['diskPercent', null], format: percent },
  { title: 'Load', fields: ['loadPercent', null], format: percent },
];
const HOURS = [1, 6, 24];
const HOUR_MS = 3_600_000;
const EVERY_MS = 10_000;

/** Shows the usage charts for the readings at `path`, such as `/v1/readings/nodes/n2`. */
export function Usage({ path }: { readonly path: string }) {
  const { value, error } = usePolling<ReadingsView>(path, EVERY_MS);
  const [hours, setHours] = useState(1);
  const buttons = HOURS.map((one) => (
    <button
      key={one}
      type="button"
      class="quiet span"
      aria-pressed={one === hours}
      onClick={() => setHours(one)}
    >
      {one} h
    </button>
  ));
  return (
    <Section title="Usage" actions={buttons}>
      {value?.series.cpuMilli.length ? (
        <div class="charts">
          {FIGURES.map((figure) => (
            <Chart key={figure.title} figure={figure} readings={value} spanMs={hours * HOUR_MS} />
          ))}
        </div>
      ) : (
        <Empty title="No metrics yet">
          {error?.message ?? 'Nodes report their usage once a minute.'}
        </Empty>
      )}
    </Section>
  );
}

interface ChartProps {
  readonly figure: ChartedFigure;
  readonly readings: ReadingsView;
  readonly spanMs: number;
}

function Chart({ figure: { title, fields, format }, readings, spanMs }: ChartProps) {
  const [frame, size] = useSize();
  const [pointed, onPoint] = useState<number | null>(null);
  const series = useMemo(() => seriesOf(readings, fields, spanMs), [readings, fields, spanMs]);
  const [library, setLibrary] = useState<typeof import('./chart.ts') | null>(null);
  useEffect(() => {
    // Ignore a failure to load the chart code, because the current value is still useful without
    // it.
    import('./chart.ts').then(setLibrary).catch(() => undefined);
  }, []);
  useEffect(() => {
    if (frame.current === null || size.width === 0) return;
    const look = { ...size, format, isBinary: format === readableBytes, onPoint };
    return library?.drawChart(frame.current, series, look);
  }, [library, series, size, isDark.value]);
  const index = pointed ?? series.values.findLastIndex((value) => value !== null);
  const [value, limit] = [series.values[index] ?? null, series.limits[index]];
  const highest = format(Math.max(...series.values.map((one) => one ?? 0)));
  return (
    <figure class="card">
      <figcaption>
        <span class="muted">
          {title} {pointed !== null && `at ${formatMinute(series.seconds[pointed] ?? 0)}`}
        </span>
        <span>
          <strong>{value === null ? '–' : format(value)}</strong>
          {fields[1] && limit ? <span class="muted"> of {format(limit)}</span> : null}
        </span>
      </figcaption>
      <div
        class="chart"
        ref={frame}
        role="img"
        aria-label={`${title} over time, at most ${highest}`}
      />
    </figure>
  );
}
