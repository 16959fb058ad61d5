import { expect, test } from 'vitest';
import { Ledger, takeInTurns } from './ledger.ts';

test('an owner meets its share first, then the total, and both leave the reserve', () => {
  const ledger = new Ledger();
  ledger.add('a', 60);
  ledger.add('b', 50);
  const budget = { share: 80, total: 160 };
  expect(ledger.findExcess('a', 20, budget)).toBeNull();
  expect(ledger.findExcess('a', 51, budget)).toEqual({
    who: 'the namespace a',
    use: 111,
    limit: 80,
  });
  expect(ledger.findExcess('c', 51, budget)).toMatchObject({ who: 'all namespaces together' });
  expect(ledger.findExcess('a', 1, { ...budget, reserve: 0.25 })).toMatchObject({ limit: 60 });
  expect(ledger.findExcess('c', 11, { ...budget, reserve: 0.25 })).toMatchObject({ limit: 120 });
  ledger.add('a', -60);
  expect(ledger.findExcess('c', 80, budget)).toBeNull();
});

test('owners take turns by the number of their items, or by their size', () => {
  const items = ['a1', 'a2', 'b9', 'a3', 'b1'];
  const ownerOf = (item: string) => item.charAt(0);
  expect(takeInTurns(items, ownerOf)).toEqual(['a1', 'b9', 'a2', 'b1', 'a3']);
  const bySize = takeInTurns(items, ownerOf, (item) => Number(item[1]));
  expect(bySize).toEqual(['a1', 'a2', 'a3', 'b9', 'b1']);
});
