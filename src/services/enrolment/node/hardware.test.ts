import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readHardware } from './hardware.ts';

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
