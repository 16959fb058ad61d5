/** Detection with the /sys, /proc and /dev of a small board, in a folder. */
import { mkdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DeviceFiles } from '../../../test/rig/device-files.ts';
import { OsDevices } from './os-devices.ts';

let files: DeviceFiles;
beforeEach(() => {
  files = new DeviceFiles();
});
afterEach(() => files.close());

function write(path: string, text = ''): void {
  mkdirSync(dirname(files.pathOf(path)), { recursive: true });
  writeFileSync(files.pathOf(path), `${text}\n`);
}

function link(path: string, target: string): void {
  for (const folder of [dirname(path), target])
    mkdirSync(files.pathOf(folder), { recursive: true });
  symlinkSync(files.pathOf(target), files.pathOf(path));
}

const USB = 'sys/devices/usb1';

function addUsb(number: number, driver: string | null): string {
  const [name, own] = [`1-${number}`, `${USB}/1-${number}/1-${number}:1.0`];
  link(`sys/bus/usb/devices/${name}`, `${USB}/${name}`);
  link(`sys/bus/usb/devices/${name}:1.0`, own);
  const attributes = { busnum: 1, devnum: number, idVendor: '1a6e', idProduct: '089a' };
  for (const [key, value] of Object.entries(attributes)) write(`${USB}/${name}/${key}`, `${value}`);
  if (driver !== null) link(`${own}/driver`, `sys/drivers/${driver}`);
  files.plug(`dev/bus/usb/001/00${number}`);
  return own;
}

function addToClass(path: string, hardware: string, attributes: Record<string, string> = {}): void {
  link(`sys/class/${path}/device`, hardware);
  for (const [key, text] of Object.entries(attributes)) write(`sys/class/${path}/${key}`, text);
  files.plug(`dev/${path.startsWith('drm') ? 'dri/' : ''}${path.split('/')[1]}`);
}

function listed(devices = new OsDevices([], files.folder)): string[] {
  const short = (path: string) => relative(files.pathOf('dev'), path);
  return devices.list().map(({ files, kind }) => `${kind} ${files.map(short).join(' ')}`);
}

test('finds each device once, and leaves the machine what it uses itself', () => {
  const webcam = addUsb(1, 'uvcvideo');
  addToClass('video4linux/video0', webcam, { name: 'Studio Display' });
  addToClass('video4linux/video1', webcam, { name: 'Studio Display' });
  addToClass('video4linux/video10', 'sys/devices/codec', { name: 'bcm2835-codec-decode' });
  addToClass('tty/ttyUSB0', addUsb(2, 'ftdi_sio'));
  for (const [name, type] of Object.entries({ ttyS0: '4', ttyS1: '4', ttyS2: '0' }))
    addToClass(`tty/${name}`, 'sys/devices/uart', { type });
  write('sys/class/tty/console/active', 'tty0 ttyS0');
  addUsb(3, null);
  addUsb(4, 'usbhid');
  addUsb(5, 'r8152');
  addToClass('drm/renderD128', 'sys/devices/gpu');
  link('sys/devices/gpu/driver', 'sys/drivers/i915');
  expect(listed()).toEqual([
    'gpu dri/renderD128',
    'camera video0 video1',
    'serial ttyUSB0',
    'serial ttyS1',
    'usb bus/usb/001/003',
  ]);
});

test('a GPU of NVIDIA counts once, and has the id that CUDA knows', () => {
  const information = 'Model: \t Tesla T4\nGPU UUID: \t GPU-0a1b\nDevice Minor: \t 1';
  write('proc/driver/nvidia/gpus/0000:01:00.0/information', information);
  const path = files.plug('dev/nvidia1');
  addToClass('drm/renderD128', 'sys/devices/gpu');
  link('sys/devices/gpu/driver', 'sys/drivers/nvidia');
  expect(new OsDevices([], files.folder).list()).toEqual([
    { kind: 'gpu', path, files: [path], model: 'Tesla T4', nvidiaId: 'GPU-0a1b' },
  ]);
});

test('a stick with a disk is a device only if the node can open the disk for itself', () => {
  link('sys/block/sda', `${addUsb(1, 'usb-storage')}/host0/block/sda`);
  expect(listed()).toEqual([]);
  files.plug('dev/sda');
  expect(listed()).toEqual(['usb bus/usb/001/001 sda']);
});

test('a name replaces the detected kind, and only names device files', () => {
  addToClass('tty/ttyUSB0', addUsb(1, 'ftdi_sio'));
  symlinkSync('ttyUSB0', files.pathOf('dev/by-id'));
  write('dev/shadow');
  const named = { gps: 'by-id', twice: 'ttyUSB0', file: 'shadow', absent: 'nothing' };
  const devices = Object.entries(named).map(([kind, name]) => ({
    kind,
    path: files.pathOf(`dev/${name}`),
  }));
  expect(listed(new OsDevices(devices, files.folder))).toEqual(['gps ttyUSB0']);
});

test('asks for a new list only after a change in /dev', () => {
  addUsb(1, null);
  // The clock of a file system is coarse, and this test is fast.
  utimesSync(files.pathOf('dev/bus/usb/001'), 0, 0);
  const devices = new OsDevices([], files.folder);
  devices.list();
  devices.list();
  expect(devices.mayHaveChanged()).toBe(false);
  addUsb(2, null);
  expect(devices.mayHaveChanged()).toBe(true);
});
