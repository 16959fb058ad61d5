/** test/long/network/renumbered-lan.test.ts covers the sockets, because they need a LAN. */
import { expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { DatagramBudget, findAddressFacing } from './lan-queries.ts';

const LANS = [
  { device: 'wwan0', address: '100.64.3.9', prefixLength: 30 },
  { device: 'eth0', address: '192.168.1.2', prefixLength: 24 },
  { device: 'eth0', address: 'fd12::2', prefixLength: 64 },
];

test.each([
  ['192.168.1.77', '192.168.1.2'],
  ['fe80::77%eth0', 'fd12::2'],
  ['192.168.2.77', undefined],
  ['fe80::77%wwan0', undefined],
  ['2001:db8::77', undefined],
])('discovery/on-link-only: a query from %s gets the address %s', (sender, own) => {
  expect(findAddressFacing(sender, LANS)).toBe(own);
});

test('discovery/bounded-work: a flood gets a share, and all senders together a limit', () => {
  const clock = new VirtualClock(0);
  const budget = new DatagramBudget(clock);
  const countAdmitted = (senderOf: (at: number) => string) =>
    Array.from({ length: 10_000 }, (_, at) => senderOf(at)).filter((one) => budget.admits(one))
      .length;
  expect(countAdmitted(() => 'noisy')).toBe(limits.discoveryDatagramsPerSender);
  expect(budget.admits('till')).toBe(true);
  clock.advance(1_000);
  expect(countAdmitted(String)).toBe(limits.discoveryDatagrams);
});
