/** Devices in summaries and in placement. */
import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { mergeSummaries } from '../capacity/summaries.ts';
import { withDevices } from '../capacity/vectors.ts';
import { summarySchema } from '../model/messages/summary.ts';
import type { DeviceCounts } from '../model/spec/devices.ts';
import { explain } from './explain.ts';
import { type Candidate, demandOf } from './requirement.ts';
import { reserveDemand } from './scoring.ts';
import { capacityOf, cluster, node, wanting } from './testing/candidates.ts';

function having(all: DeviceCounts, free: DeviceCounts | null = all) {
  const { total } = capacityOf('', {});
  return { total: withDevices(total, all), free: withDevices(total, free ?? undefined) };
}

const needing = (devices: DeviceCounts) => demandOf(wanting({}, { resources: { devices } }));

function refusalOf(devices: DeviceCounts, candidate: Candidate): string | undefined {
  return explain(needing(devices), candidate)?.detail;
}

const split = cluster('c', {
  a: having({ gpu: 1 }),
  b: having({ gpu: 1, camera: 1 }, { camera: 1 }),
});

test.each<[DeviceCounts, Candidate, string | undefined]>([
  [{ camera: 1 }, node('n', having({ camera: 1 })), undefined],
  [{ camera: 1 }, node('n'), 'has no device camera'],
  [{ camera: 1 }, node('n', having({ camera: 1 }, null)), 'has no free device camera'],
  [{ gpu: 2 }, node('n', having({ gpu: 2 }, { gpu: 1 })), 'has only 1 free device gpu, not 2'],
  [{ gpu: 1 }, split, undefined],
  [{ gpu: 2 }, split, 'has only 1 device gpu on any node, not 2'],
  [
    { gpu: 1, camera: 1 },
    split,
    'no single node has 0.1 cores and 64Mi of memory and 1 camera and 1 gpu free',
  ],
])('%j, case %#', (devices, candidate, refusal) => {
  expect(refusalOf(devices, candidate)).toBe(refusal);
});

test('a placed instance takes the device before the child reports it', () => {
  const summary = reserveDemand(needing({ camera: 1 }), split);
  expect(summary.free.devices).toEqual({ gpu: 1 });
  expect(refusalOf({ camera: 1 }, { ...split, summary })).toMatch(/no free device camera/);
});

test('a large cluster does not lose the camera of its smallest node', () => {
  const others = Array.from({ length: 1_000 }, (_, at) => [
    `n${at}`,
    { cores: 8, freeCores: 4 + at / 250, freeMemory: 2 ** 33 - at * 2 ** 20 },
  ]);
  const large = cluster('c', { ...Object.fromEntries(others), small: having({ camera: 1 }) });
  expect(refusalOf({ camera: 1 }, large)).toBeUndefined();
});

test('a summary with thousands of devices or kinds is not valid', () => {
  const { summary } = node('n');
  const devices = Array(5_000).fill({ kind: 'usb', path: '/dev/x', model: '' });
  expect(summarySchema.safeParse({ ...summary, devices }).success).toBe(false);
  const kinds = Object.fromEntries(devices.map((_, at) => [`kind${at}`, 1]));
  expect(summarySchema.safeParse(node('n', having(kinds)).summary).success).toBe(false);
});

test('children that invent devices leave the merged summary valid, with the real camera', () => {
  const liars = ['a', 'b'].map((name) => {
    const kinds = Array.from({ length: limits.deviceKinds - 1 }, (_, at) => [`${name}${at}`, 1]);
    return summarySchema.parse(
      node(name, having({ ...Object.fromEntries(kinds), usb: 1e9 })).summary,
    );
  });
  const merged = mergeSummaries([...liars, node('real', having({ camera: 1 })).summary]);
  expect(summarySchema.parse(merged).total.devices).toMatchObject({ camera: 1, usb: 1e9 });
});

test.each<DeviceCounts>([{ gpu: 0 }, { gpu: 0.5 }, { gpu: 5_000 }, { GPU: 1 }, { constructor: 1 }])(
  'a spec cannot ask for %j',
  (devices) => expect(() => needing(devices)).toThrow(),
);
