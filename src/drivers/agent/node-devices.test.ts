/** Claims of real device files. */
import { renameSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DeviceFiles } from '../../../test/rig/device-files.ts';
import { FileStore } from '../../adapters/file-store/store.ts';
import { OsDevices } from '../../adapters/os-meter/os-devices.ts';
import { assignment } from '../../core/agent/testing.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { DeviceReport } from '../../core/model/spec/devices.ts';
import { silentLogger } from '../../ports/logger.ts';
import { NodeDevices } from './node-devices.ts';

let files: DeviceFiles;
beforeEach(() => {
  files = new DeviceFiles();
  for (const name of ['a', 'b']) files.plug(name);
});
afterEach(() => files.close());

async function startNode(stopped: readonly string[] = [], names = ['a', 'b']) {
  const named = names.map((name) => ({ kind: 'camera', path: files.pathOf(name) }));
  const seen = { reports: [] as readonly DeviceReport[], losses: [] as string[] };
  const devices = new NodeDevices({
    machine: new OsDevices(named, files.folder),
    store: new FileStore(files.pathOf('documents')),
    logger: silentLogger,
    changed: (reports) => {
      seen.reports = reports;
    },
    lost: (user, reason) => seen.losses.push(`${user}: ${reason}`),
  });
  await devices.restore(stopped);
  devices.refresh();
  const claim = (id: string, camera = 1) =>
    devices.claim(assignment(id, { resources: { devices: { camera } } }));
  return { devices, seen, claim, users: () => seen.reports.map(({ user }) => user) };
}

/** The new file exists before the old one goes, so it has another inode. */
function plugAgain(name: string): void {
  renameSync(files.plug('new'), files.pathOf(name));
}

test('devices/exclusive-claim: starts at the same time get different devices, and a third gets none', async () => {
  const node = await startNode();
  await Promise.all([node.claim('web-1'), node.claim('web-2')]);
  expect(node.users()).toEqual(['web-1', 'web-2']);
  await expect(node.claim('web-3')).rejects.toMatchObject({ code: 'device_missing' });
});

test('a program finds all its devices in one variable', async () => {
  const { claim, devices } = await startNode();
  await claim('web-1', 2);
  const DEVICE_CAMERA = `${files.pathOf('a')},${files.pathOf('b')}`;
  expect(devices.variablesOf(assignment('web-1'))).toEqual({ DEVICE_CAMERA });
});

test('devices/restore-permissions: a node that has restarted restores the access from before the claim', async () => {
  (await (await startNode()).claim('web-1'))?.allow(1234);
  expect(files.accessOf('a')).toBe('1234:660');
  const again = await startNode();
  expect(again.users()).toEqual(['web-1', undefined]);
  await again.devices.release((user) => user === 'web-1');
  expect(files.accessOf('a')).toBe('0:600');
  expect((await startNode()).users()).toEqual([undefined, undefined]);
});

test('devices/survive-restart: after a reboot each instance has the same path, whichever starts first', async () => {
  const before = await startNode();
  await before.claim('web-1');
  await before.claim('web-2');
  for (const name of ['a', 'b']) plugAgain(name);
  const after = await startNode(['web-1', 'web-2']);
  expect((await after.claim('web-2'))?.list).toMatchObject([{ path: files.pathOf('b') }]);
  expect(after.seen.losses).toEqual([]);
});

test.each([
  ['unplugged', () => files.unplug('a'), 'b'],
  ['plugged in again between two looks', () => plugAgain('a'), 'a'],
])('a device that is %s is lost, and its user gets another device', async (_, change, next) => {
  const node = await startNode();
  await node.claim('web-1');
  change();
  node.devices.refresh();
  expect(node.seen.losses).toEqual([`web-1: its camera ${files.pathOf('a')} has disappeared`]);
  expect((await node.claim('web-1'))?.list).toMatchObject([{ path: files.pathOf(next) }]);
});

test('a node reports no more devices than its parent accepts', async () => {
  const names = Array.from({ length: limits.nodeDevices + 1 }, (_, at) => `many${at}`);
  for (const name of names) files.plug(name);
  expect((await startNode([], names)).seen.reports).toHaveLength(limits.nodeDevices);
});
