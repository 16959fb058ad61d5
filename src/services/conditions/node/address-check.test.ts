import { expect, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { MemoryDisk } from '../../../sim/memory/disk.ts';
import { MemoryStore } from '../../../sim/memory/store.ts';
import { openAddressCheck } from './address-check.ts';

const store = new MemoryStore(new MemoryDisk(systemClock));

test.each([
  ['10.0.0.5', false, false],
  ['169.254.3.4', false, true],
  ['127.0.0.1', false, true],
  ['127.0.0.1', true, false],
])('the detected address %s, local only: %s', async (address, isLocal, isMissing) => {
  const check = await openAddressCheck(
    { store, listOwn: () => [], isLocalOnly: () => isLocal },
    false,
  );
  expect(check(address) !== null).toBe(isMissing);
});

test('a fixed address is missed after a reboot, unless the machine has never had it', async () => {
  const boot = (own: string) =>
    openAddressCheck({ store, listOwn: () => [own], isLocalOnly: () => false }, true);
  expect((await boot('10.0.0.5'))('10.0.0.5')).toBeNull();
  await expect.poll(() => store.read('own-address')).not.toBeNull();
  const check = await boot('10.0.0.6');
  expect(check('10.0.0.5')).toContain('no longer has');
  expect(check('203.0.113.7')).toBeNull();
});
