import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readBuiltInHardware, readHardware } from './hardware.ts';

const MAC = 'dc:a6:32:00:00:01';
const NETWORK = {
  'class/net/lo/address': '00:00:00:00:00:00\n',
  'class/net/lo/addr_assign_type': '0\n',
  'class/net/docker0/address': '02:42:00:00:00:01\n',
  'class/net/docker0/addr_assign_type': '3\n',
  'class/net/eth0/address': `${MAC}\n`,
  'class/net/eth0/addr_assign_type': '0\n',
};

test.each([
  ['firmware/devicetree/base/serial-number', '10000000a3f2c1d4\0', '10000000a3f2c1d4'],
  ['class/dmi/id/product_serial', 'PC1ABC23\n', 'pc1abc23'],
  ['class/dmi/id/product_serial', 'Default string\n', MAC],
  ['class/dmi/id/board_serial', 'To be filled by O.E.M.\n', MAC],
])('%s with %j gives the serial number %s', async (file, content, serial) => {
  const sysfs = mkdtempSync(join(tmpdir(), 'sysfs-'));
  onTestFinished(() => rmSync(sysfs, { recursive: true }));
  for (const [path, text] of Object.entries({ ...NETWORK, [file]: content })) {
    mkdirSync(dirname(join(sysfs, path)), { recursive: true });
    writeFileSync(join(sysfs, path), text);
  }
  expect(await readHardware(undefined, sysfs)).toEqual({ serial, macAddresses: [MAC] });
});

test('sticks, generated addresses and a missing file do not identify a box', async () => {
  const sysfs = mkdtempSync(join(tmpdir(), 'sysfs-'));
  onTestFinished(() => rmSync(sysfs, { recursive: true }));
  mkdirSync(join(sysfs, 'class/net'), { recursive: true });
  for (const [bus, name, address] of [
    ['platform', 'eth0', MAC],
    ['platform', 'wlan0', '12:00:00:00:00:01'],
    ['platform/usb1/1-1', 'eth1', '0c:5b:8f:27:9a:64'],
    ['virtual', 'veth0', '00:16:3e:00:00:01'],
  ] as const) {
    const device = join(sysfs, 'devices', bus, 'net', name);
    mkdirSync(device, { recursive: true });
    writeFileSync(join(device, 'address'), address);
    writeFileSync(join(device, 'addr_assign_type'), '0');
    symlinkSync(device, join(sysfs, 'class/net', name));
  }
  expect(await readBuiltInHardware(join(sysfs, 'none'), sysfs)).toEqual({ macAddresses: [MAC] });
});
