/** Reads the numbers that are printed on a box or its packaging. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CodedError } from '../../../core/model/errors.ts';
import { serialSchema } from '../../sites/core/serial.ts';
import { enrolmentLimits } from '../core/limits.ts';
import { type EnrolmentFacts, MAC_PATTERN } from '../core/schema.ts';

const SERIAL_FILES = [
  'firmware/devicetree/base/serial-number',
  'class/dmi/id/product_serial',
  'class/dmi/id/board_serial',
];
/** What the firmware of cheap boxes has instead of a serial number. */
const PLACEHOLDER = /^(0+|0?1234567890?|none|n\/a|unknown)$|default|serial|filled|not /;
/** The `addr_assign_type` of an address from the manufacturer. */
const PERMANENT = '0';

/**
 * Without a serial number in the firmware, the lowest MAC address serves as one. Throws
 * `invalid_request` if `serialFile` is given and has no serial number.
 */
export async function readHardware(
  serialFile: string | undefined,
  sysfs = '/sys',
): Promise<Omit<EnrolmentFacts, 'hostname'>> {
  const macAddresses = await readMacAddresses(join(sysfs, 'class/net'));
  if (serialFile !== undefined) {
    const serial = await readSerial(serialFile);
    if (serial !== undefined) return { serial, macAddresses };
    throw new CodedError(
      'invalid_request',
      `--serial-from ${serialFile}: expected a readable file with one line of at most 64 characters`,
    );
  }
  const serials = await Promise.all(SERIAL_FILES.map((file) => readSerial(join(sysfs, file))));
  const serial = serials.find((one) => one !== undefined && !PLACEHOLDER.test(one));
  return { serial: serial ?? macAddresses[0], macAddresses };
}

async function readSerial(file: string): Promise<string | undefined> {
  return serialSchema.safeParse(await readValue(file)).data;
}

async function readMacAddresses(folder: string): Promise<string[]> {
  const addresses: string[] = [];
  for (const name of await readdir(folder).catch(() => [])) {
    const address = await readValue(join(folder, name, 'address'));
    const isPermanent = (await readValue(join(folder, name, 'addr_assign_type'))) === PERMANENT;
    if (isPermanent && MAC_PATTERN.test(address) && /[^0:]/.test(address)) addresses.push(address);
  }
  return addresses.sort().slice(0, enrolmentLimits.macAddresses);
}

/** Strings in a device tree end in NUL. */
async function readValue(file: string): Promise<string> {
  return (await readFile(file, 'utf8').catch(() => '')).replaceAll('\0', '').trim();
}
