import { expect, test } from 'vitest';
import { formatReadings } from './readings.ts';

const viewOf = (cpuMilli: (number | null)[]) => {
  const steady = (value: number) => cpuMilli.map((cpu) => (cpu === null ? null : value));
  const series = {
    cpuMilli,
    totalCpuMilli: steady(2000),
    memoryBytes: steady(2 ** 29),
    totalMemoryBytes: steady(2 ** 31),
    diskPercent: steady(60),
    loadPercent: steady(120),
  };
  return { firstMs: 0, stepMs: 60_000, series };
};

test('the bars show the use against the total, and gaps', () => {
  expect(formatReadings(viewOf([0, 1000, null, 2000, 200, null]))).toMatchInlineSnapshot(`
    "         LAST    MEAN    MAX     TOTAL   OVER 6M
    cpu      200m    800m    2       2       ▁▅-█▂-
    memory   512Mi   512Mi   512Mi   2Gi     ▃▃-▃▃-
    disk     60%     60%     60%     -       ▅▅-▅▅-
    load     120%    120%    120%    -       ██-██-
    "
  `);
});

test('a day fits into 80 columns, and keeps a peak of one minute', () => {
  const day = Array.from({ length: 1440 }, (_, minute) => (minute === 700 ? 2000 : 0));
  const lines = formatReadings(viewOf(day)).split('\n');
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
  expect(lines[1]).toMatch(/▁{17}█▁{18}$/);
});
