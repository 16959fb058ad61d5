/** Reads the numbers that are printed on a box or its packaging. */
import { readdir, readFile, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { CodedError } from '../../../core/model/errors.ts';
import { MAC_PATTERN, serialSchema } from '../../sites/core/serial.ts';
import { enrolmentLimits } from '../core/limits.ts';
import type { Hardware } from '../core/schema.ts';

const SERIAL_FILES = [
  'firmware/devicetree/base/serial-number',
  'class/dmi/id/product_serial',
  'class/dmi/id/board_serial',
];
/** What the firmware of cheap boxes has instead of a serial number. */
const PLACEHOLDER = /^(0+|0?1234567890?|none|n\/a|unknown)$|default|serial|filled|not /;
/** The `addr_assign_type` of an address from the manufacturer. */
const PERMANENT = '0';
/** The bit in the first byte of a MAC address that no manufacturer has assigned. */
const LOCALLY_ADMINISTERED = 2;

/**
 * Without a serial number in the firmware, the lowest MAC address serves as one. Throws
 * `invalid_request` if `serialFile` is given and has no serial number.
 */
export async function readHardware(
  serialFile: string | undefined,
  sysfs = '/sys',
): Promise<Hardware> {
  const macAddresses = await readMacAddresses(join(sysfs, 'class/net'));
  if (serialFile !== undefined) {
    const serial = await readSerial(serialFile);
    if (serial !== undefined) return { serial, macAddresses };
    throw new CodedError(
      'invalid_request',
      `--serial-from ${serialFile}: expected a readable file with one line of at most 64 characters`,
    );
  }
  return { serial: (await readFirmwareSerial(sysfs)) ?? macAddresses[0], macAddresses };
}

/** Reads only the numbers that change with the box itself. Unreadable ones are left out. */
export async function readBuiltInHardware(
  serialFile: string | undefined,
  sysfs = '/sys',
): Promise<Hardware> {
  return {
    serial: await (serialFile === undefined ? readFirmwareSerial(sysfs) : readSerial(serialFile)),
    macAddresses: await readMacAddresses(join(sysfs, 'class/net'), isBuiltIn),
  };
}

/** An LTE stick can be replaced, and some drivers report a generated address as permanent. */
async function isBuiltIn(adapter: string, address: string): Promise<boolean> {
  if (Number.parseInt(address.slice(0, 2), 16) & LOCALLY_ADMINISTERED) return false;
  const device = await realpath(adapter).catch(() => null);
  return device !== null && !/\/(usb\d|virtual\/)/.test(device);
}

async function readFirmwareSerial(sysfs: string): Promise<string | undefined> {
  const serials = await Promise.all(SERIAL_FILES.map((file) => readSerial(join(sysfs, file))));
  return serials.find((one) => one !== undefined && !PLACEHOLDER.test(one));
}

async function readSerial(file: string): Promise<string | undefined> {
  return serialSchema.safeParse(await readValue(file)).data;
}

async function readMacAddresses(folder: string, isWanted?: typeof isBuiltIn): Promise<string[]> {
  const addresses: string[] = [];
  for (const name of await readdir(folder).catch(() => [])) {
    const address = await readValue(join(folder, name, 'address'));
    const isPermanent = (await readValue(join(folder, name, 'addr_assign_type'))) === PERMANENT;
    if (!isPermanent || !MAC_PATTERN.test(address) || !/[^0:]/.test(address)) continue;
    if (!isWanted || (await isWanted(join(folder, name), address))) addresses.push(address);
  }
  return addresses.sort().slice(0, enrolmentLimits.macAddresses);
}

/** Strings in a device tree end in NUL. */
async function readValue(file: string): Promise<string> {
  return (await readFile(file, 'utf8').catch(() => '')).replaceAll('\0', '').trim();
}
