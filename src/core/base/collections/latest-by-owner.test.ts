import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LatestByOwner } from './latest-by-owner.ts';

it('keeps the items of the other owners when one owner pushes many', () => {
  const latest = new LatestByOwner<string>(5);
  latest.push('n1', 'n1 joined');
  latest.push('n2', 'n2 joined');
  for (let i = 0; i < 100; i++) latest.push('mallory', `mallory ${i}`);
  expect(latest.all().sort()).toEqual([
    'mallory 97',
    'mallory 98',
    'mallory 99',
    'n1 joined',
    'n2 joined',
  ]);
});

it('keeps the latest items of each owner, and drops those of the owner with the most', async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom('a', 'b', 'c', 'd')), (owners) => {
      const latest = new LatestByOwner<{ owner: string; at: number }>(6);
      let expected: { owner: string; at: number }[] = [];
      for (const [at, owner] of owners.entries()) {
        latest.push(owner, { owner, at });
        expected.push({ owner, at });
        const sizeOf = (one: string) => expected.filter((item) => item.owner === one).length;
        const kept = latest.all().sort((one, other) => one.at - other.at);
        const dropped = expected.filter((item) => !kept.some((other) => other.at === item.at));
        expect(dropped).toHaveLength(expected.length > 6 ? 1 : 0);
        for (const item of dropped) {
          expect(sizeOf(item.owner)).toBe(
            Math.max(...expected.map((other) => sizeOf(other.owner))),
          );
          expect(item).toEqual(expected.find((other) => other.owner === item.owner));
        }
        expected = kept;
      }
    }),
  );
});

it('leaves a new owner its share, however many former owners there are', () => {
  const latest = new LatestByOwner<string>(5, 3);
  for (let i = 0; i < 100; i++) latest.push(`web-${i}`, `web-${i} stops`);
  for (const item of ['placed', 'failed', 'running']) latest.push('shop', item);
  expect(latest.of('shop')).toEqual(['placed', 'failed', 'running']);
  for (let i = 0; i < 100; i++) latest.push('shop', `failed ${i}`);
  expect(latest.all()).toContain('web-99 stops');
});
