import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { childReadingsSchema, type Reading } from '../model/messages/readings.ts';
import { SUMMARY_MAX } from '../model/messages/resource-vector.ts';
import { MinuteRows } from './minute-rows.ts';
import { addReadings, ReadingHistory } from './reading-history.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;
const READING: Reading = {
  cpuMilli: 250,
  totalCpuMilli: 17_000,
  memoryBytes: 2 ** 20,
  totalMemoryBytes: 20 * 2 ** 30,
  diskPercent: 40,
  loadPercent: 250,
};

test('round capacities stay exact, and any amount stays within 0.2 %', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 1e15 }), (amount) => {
      const history = new ReadingHistory();
      history.add({ ...READING, cpuMilli: amount, memoryBytes: amount }, 0, DAY_MS);
      const { cpuMilli, memoryBytes, ...others } = history.view(0, DAY_MS).series;
      for (const [kept] of [cpuMilli, memoryBytes])
        expect(Math.abs(Number(kept) - amount)).toBeLessThanOrEqual(0.002 * amount);
      expect(others).toEqual({
        totalCpuMilli: [17_000],
        totalMemoryBytes: [20 * 2 ** 30],
        diskPercent: [40],
        loadPercent: [250],
      });
    }),
  );
});

test('a minute has its last reading, and minutes without one are gaps until now', () => {
  const history = new ReadingHistory();
  const add = (minute: number, cpuMilli: number) =>
    history.add({ ...READING, cpuMilli }, minute * MINUTE_MS, DAY_MS);
  add(10.1, 1);
  add(10.9, 2);
  add(12, 3);
  const { firstMs, series } = history.view(14.5 * MINUTE_MS, DAY_MS);
  expect([firstMs, series.cpuMilli]).toEqual([10 * MINUTE_MS, [2, null, 3, null, null]]);
  // The clock jumps by years.
  expect(history.view(1000 * DAY_MS, DAY_MS).series.cpuMilli).toEqual(Array(1440).fill(null));
});

test('rows do not grow beyond their retention', () => {
  const rows = new MinuteRows(4);
  for (let minute = 0; minute < 3000; minute++) rows.add([1, 2, 3, 4], minute * MINUTE_MS, DAY_MS);
  expect([rows.minutes, rows.bytes.length]).toEqual([1440, 5760]);
});

test('a sum is valid for the parent, even if children report the largest values', () => {
  const { amount } = SUMMARY_MAX;
  const huge = { ...READING, cpuMilli: amount, totalCpuMilli: amount, memoryBytes: amount };
  const total = addReadings(huge, huge);
  expect(childReadingsSchema.safeParse({ total, instances: [] }).success).toBe(true);
  const instances = Array(limits.instanceReadings + 1).fill({ ...READING, id: 'web-1' });
  expect(childReadingsSchema.safeParse({ instances }).success).toBe(false);
});
