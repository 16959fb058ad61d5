import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { FairLimit, machineOf } from './fair-limit.ts';

const connection = fc.record({
  open: fc.boolean(),
  address: fc.constantFrom('a', 'b', 'c'),
  port: fc.integer({ min: 1, max: 4 }),
});

it('never exceeds its limit, and always accepts the newest connection', async () => {
  await fc.assert(
    fc.property(fc.array(connection), (steps) => {
      const limit = new FairLimit(5, 3, 0);
      const open = new Set<string>();
      for (const { open: opens, address, port } of steps) {
        const key = `${address}:${port}`;
        if (!opens) {
          limit.release(address, port);
          open.delete(key);
        } else {
          expect(limit.admit(address, port, 0, () => open.delete(key))).toBe(true);
          open.add(key);
        }
        expect(limit.count).toBe(open.size);
        expect(limit.has(address, port)).toBe(opens);
        expect(open.size).toBeLessThanOrEqual(5);
        expect([...open].filter((other) => other.startsWith(address)).length).toBeLessThanOrEqual(
          3,
        );
      }
    }),
  );
});

it('ends the oldest connection of the address with the most connections', () => {
  const limit = new FairLimit(4, 3, 1_000);
  const ended: string[] = [];
  const admit = (address: string, port: number) =>
    limit.admit(address, port, port * 1_000, () => ended.push(`${address}:${port}`));
  admit('member', 1);
  for (const port of [1, 2, 3]) admit('attacker', port);
  admit('user', 1);
  admit('attacker', 4);
  admit('attacker', 5);
  expect(ended).toEqual(['attacker:1', 'attacker:2', 'attacker:3']);
});

it('gives each connection of an address a minimum time before a newer one replaces it', () => {
  const limit = new FairLimit(100, 2, 1_000);
  const ended: number[] = [];
  const admit = (port: number, nowMs: number) =>
    limit.admit('site', port, nowMs, () => ended.push(port));
  expect([admit(1, 0), admit(2, 500), admit(3, 999), admit(4, 1_000), admit(5, 1_001)]).toEqual([
    true,
    true,
    false,
    true,
    false,
  ]);
  expect(ended).toEqual([1]);
});

it('replaces a lasting connection only to make the shares more even', () => {
  const limit = new FairLimit(3, 3, Number.POSITIVE_INFINITY);
  const ended: number[] = [];
  const admitted = ['a', 'a', 'a', 'a', 'b', 'b', 'c', 'd'].map((address, port) =>
    limit.admit(address, port, port, () => ended.push(port)),
  );
  expect(admitted).toEqual([true, true, true, false, true, false, true, false]);
  expect(ended).toEqual([0, 1]);
});

it.each([
  ['192.0.2.7', '192.0.2.7'],
  ['::ffff:192.0.2.7', '192.0.2.7'],
  ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2'],
  ['2001:db8:1:2::9', '2001:db8:1:2'],
  ['2001:db8::9', '2001:db8:0:0'],
  ['::1', '0:0:0:0'],
  ['fe80::1%eth0', 'fe80:0:0:0'],
  ['1::2:3:4:5:6:7', '1:0:2:3'],
])('takes %s for one of %s', (address, network) => {
  expect(machineOf(address)).toBe(network);
});
