import { expect, test } from 'vitest';
import { compareReports } from './reports.ts';
import { SizeTracker } from './size-tracker.ts';
import { dataRecord } from './testing.ts';

const [HOUR_MS, MI] = [3_600_000, 2 ** 20];
const data = { name: 'db/data', id: 'a', state: 'present' } as const;

test.each([
  [50, 1],
  [9_000, 10],
  [600_000, 24],
])('volumes/sizes-stay-cheap: a scan of %d ms is repeated after %d h', (tookMs, hours) => {
  const sizes = new SizeTracker();
  sizes.findDue([data, { ...data, id: 'b' }], 0);
  for (const bytes of [MI, undefined]) sizes.record(data, bytes, -tookMs, 0);
  expect(sizes.findDue([data], hours * HOUR_MS - 1)).toBeUndefined();
  expect(sizes.findDue([data], hours * HOUR_MS)).toBe(data);
});

test('small changes are not reported until they add up', () => {
  const sizes = new SizeTracker();
  const reported = [0, 0.5, 100, 103, 97, 106].map((size) => {
    sizes.record(data, size * MI, 0, 1);
    return sizes.sizeOf(data);
  });
  expect(reported).toEqual([0, 0, 100, 100, 100, 106].map((size) => size * MI));
});

test('missing volumes and host folders without a backup are not scanned', () => {
  const host = { ...data, name: 'db/host-folders' };
  expect(new SizeTracker().findDue([host, { ...data, state: 'missing' }], 0)).toBeUndefined();
  expect(new SizeTracker().findDue([{ ...host, backup: { overdueAtMs: 1 } }], 0)).toBeDefined();
});

test('a restart of the node does not erase the recorded size', () => {
  const records = [dataRecord(data.name, 'a', { ...data, sizeBytes: MI })];
  expect(compareReports(records, [data]).changed).toEqual([]);
});
