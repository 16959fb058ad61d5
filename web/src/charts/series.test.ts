import { expect, test } from 'vitest';
import { seriesOf } from './series.ts';

function readings(minutes: number) {
  const values = Array.from({ length: minutes }, (_, minute) => minute);
  const series = {
    cpuMilli: values,
    totalCpuMilli: values,
    memoryBytes: values,
    totalMemoryBytes: values,
    diskPercent: values,
    loadPercent: values,
  };
  return { firstMs: 600_000, stepMs: 60_000, series };
}

test('a chart has the newest readings, each at its minute', () => {
  const { seconds, values } = seriesOf(readings(100), ['diskPercent', null], 3_600_000);
  expect([values.length, values[0], seconds[0]]).toEqual([60, 40, 600 + 40 * 60]);
});

test('a short history has gaps before it', () => {
  const { values, limits } = seriesOf(readings(2), ['cpuMilli', 'totalCpuMilli'], 3_600_000);
  expect([values.slice(-3), limits.slice(-3)]).toEqual([
    [null, 0, 1],
    [null, 0, 1],
  ]);
});
