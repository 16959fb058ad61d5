/** Finds GPUs, cameras, serial ports and USB sticks in /sys and /proc, as udev does (sysfs(5)). */

import { closeSync, constants, existsSync, openSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readField } from '../../formats/proc-fields.ts';
import type { Device } from '../../ports/devices.ts';
import { namesIn, targetOf, textOf } from './system-files.ts';

/**
 * Lists the machine's devices. A device may have no file in /dev, for example inside a container.
 */
export function findDevices(root: string): Device[] {
  return [...findGpus(root), ...findCameras(root), ...findSerialPorts(root), ...findSticks(root)];
}

function findGpus(root: string): Device[] {
  const nvidia = join(root, 'proc/driver/nvidia/gpus');
  const ofNvidia = namesIn(nvidia).map((address) => {
    const information = textOf(join(nvidia, address, 'information'));
    const field = (name: string) => readField(information, name);
    const path = join(root, `dev/nvidia${field('Device Minor')}`);
    const model = field('Model') ?? '';
    return { kind: 'gpu', path, files: [path], model, nvidiaId: field('GPU UUID') };
  });
  const drm = join(root, 'sys/class/drm');
  const others = namesIn(drm).flatMap((name) => {
    if (!name.startsWith('renderD')) return [];
    const driver = driverOf(join(drm, name, 'device'));
    // vgem has no hardware.
    if (driver === 'nvidia' || driver === 'vgem' || driver === '') return [];
    const path = join(root, 'dev/dri', name);
    return { kind: 'gpu', path, files: [path], model: driver };
  });
  return [...ofNvidia, ...others];
}

/** The video encoders, decoders and image processors of a system on a chip are not cameras. */
const VIDEO_PROCESSOR = /codec|isp|dec|enc|rpivid|m2m|rga/i;

/**
 * Lists the cameras. A webcam has several device files: the first delivers the video, and the
 * others its metadata.
 */
function findCameras(root: string): Device[] {
  const folder = join(root, 'sys/class/video4linux');
  const cameras = new Map<string, Device>();
  for (const name of namesIn(folder).filter((one) => /^video\d+$/.test(one))) {
    const hardware = targetOf(join(folder, name, 'device')) || name;
    const model = textOf(join(folder, name, 'name'));
    if (!isOnUsb(hardware) && VIDEO_PROCESSOR.test(model)) continue;
    const path = join(root, 'dev', name);
    const first = cameras.get(hardware) ?? { kind: 'camera', path, files: [], model };
    cameras.set(hardware, { ...first, files: [...first.files, path] });
  }
  return [...cameras.values()];
}

/**
 * Lists the serial ports. USB adapters come first, because many boards have a built-in port with
 * nothing attached.
 */
function findSerialPorts(root: string): Device[] {
  const folder = join(root, 'sys/class/tty');
  const consoles = textOf(join(folder, 'console/active')).split(' ');
  const [adapters, builtIn]: [Device[], Device[]] = [[], []];
  for (const name of namesIn(folder)) {
    const hardware = join(folder, name, 'device');
    // Skip virtual terminals, which have no hardware, and ports of type 0, which the kernel has
    // only reserved.
    if (!existsSync(hardware) || textOf(join(folder, name, 'type')) === '0') continue;
    if (consoles.includes(name)) continue;
    const path = join(root, 'dev', name);
    const ports = isOnUsb(targetOf(hardware)) ? adapters : builtIn;
    ports.push({ kind: 'serial', path, files: [path], model: driverOf(hardware) });
  }
  return [...adapters, ...builtIn];
}

/** A stick has no kernel driver, is used by a program through libusb, or is a storage device. */
const STICK_DRIVERS = ['', 'usbfs', 'usb-storage', 'uas'];

/**
 * Lists the USB sticks, excluding devices that the machine itself uses: hubs, keyboards, network
 * adapters and mounted disks.
 */
function findSticks(root: string): Device[] {
  const folder = join(root, 'sys/bus/usb/devices');
  const names = namesIn(folder);
  return names.flatMap((name) => {
    if (!/^\d+-[\d.]+$/.test(name)) return [];
    const interfaces = names.filter((other) => other.startsWith(`${name}:`));
    if (!interfaces.every((one) => STICK_DRIVERS.includes(driverOf(join(folder, one))))) return [];
    const disks = disksOf(root, interfaces);
    if (disks.some(isDiskInUse)) return [];
    const read = (attribute: string) => textOf(join(folder, name, attribute));
    const numbers = ['busnum', 'devnum'].map((number) => read(number).padStart(3, '0'));
    const path = join(root, 'dev/bus/usb', ...numbers);
    const model = `${read('idVendor')}:${read('idProduct')} ${read('product')}`.trim();
    return { kind: 'usb', path, files: [path, ...disks], model };
  });
}

function disksOf(root: string, interfaces: readonly string[]): string[] {
  const folder = join(root, 'sys/block');
  return namesIn(folder).flatMap((name) => {
    const parents = targetOf(join(folder, name)).split('/');
    return interfaces.some((one) => parents.includes(one)) ? join(root, 'dev', name) : [];
  });
}

/**
 * Tests whether a disk is in use by opening it with `O_EXCL`, which fails if a partition is
 * mounted, is used as swap, or belongs to a volume group (open(2)).
 */
function isDiskInUse(path: string): boolean {
  try {
    closeSync(openSync(path, constants.O_RDONLY | constants.O_EXCL | constants.O_NONBLOCK));
    return false;
  } catch {
    // A disk that the node cannot check counts as in use.
    return true;
  }
}

function driverOf(hardware: string): string {
  return basename(targetOf(join(hardware, 'driver')));
}

function isOnUsb(hardware: string): boolean {
  return /\/usb\d+\//.test(hardware);
}
