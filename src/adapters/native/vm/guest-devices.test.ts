/** test/long/runtimes/devices.test.ts has a guest with a serial port. Tests have no USB device. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { deviceArguments } from './guest-devices.ts';

test('QEMU accepts the arguments for a USB device, and opens its file', () => {
  const path = '/dev/bus/usb/999/999';
  const machine = ['-nodefaults', '-display', 'none', '-machine', 'q35', '-S'];
  const words = [...machine, ...deviceArguments([{ kind: 'usb', path }])];
  const { stderr } = spawnSync('qemu-system-x86_64', words, { encoding: 'utf8', timeout: 30_000 });
  // Without USB in the kernel, libusb fails before QEMU gets to the file.
  expect(stderr).toMatch(/failed to open \/dev\/bus\/usb\/999\/999|failed to init libusb/);
});

test.each(['/dev/i2c-1', '/dev/ttyS1,logfile=/etc/passwd'])('a guest cannot have %s', (path) => {
  expect(() => deviceArguments([{ kind: 'bus', path }])).toThrow(/only serial ports and USB/);
});
