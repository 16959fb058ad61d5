import { expect, it } from 'vitest';
import type { Report } from '../model/messages/messages.ts';
import { ReadingBatch } from './reading-batch.ts';

const FIGURES = { totalCpuMilli: 1_000, totalMemoryBytes: 99, diskPercent: 1, loadPercent: 2 };
const readings = (cpuMilli: number) => ({
  instances: [{ id: 'web-1', ...FIGURES, cpuMilli, memoryBytes: cpuMilli }],
});

function take(batch: ReadingBatch, heartbeatMs: number, nowMs: number) {
  const report = {} as Report;
  batch.moveTo(report, heartbeatMs, nowMs);
  return report;
}

it('sends the mean CPU usage and the latest memory usage of a metered period, once', () => {
  const batch = new ReadingBatch();
  for (const [minute, cpu] of [90, 20, 10].entries())
    batch.add({ cpu, memory: cpu, disk: 5 }, readings(cpu), minute * 60_000);
  expect(take(batch, 300_000, 300_000)).toMatchObject({
    use: { cpu: 40, memory: 10 },
    readings: { instances: [{ cpuMilli: 40, memoryBytes: 10 }] },
  });
  expect(take(batch, 300_000, 600_000)).toEqual({});
});

it.each([
  [1_000, 10],
  [24_000, 4],
])('with heartbeats every %i ms, sends %i of ten new readings', (heartbeatMs, count) => {
  const batch = new ReadingBatch();
  const sent = Array.from({ length: 10 }, (_, at) => {
    batch.add(undefined, readings(at), at * 24_000);
    return take(batch, heartbeatMs, at * 24_000).readings;
  });
  expect(sent.filter(Boolean)).toHaveLength(count);
});

it('sends the first reading of a new instance with the next heartbeat', () => {
  const batch = new ReadingBatch();
  batch.add(undefined, { instances: [] }, 0);
  take(batch, 24_000, 0);
  batch.add(undefined, readings(5), 3_000);
  expect(take(batch, 24_000, 24_000).readings).toEqual(readings(5));
});
