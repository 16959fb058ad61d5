import { expect, test } from 'vitest';
import { addTo, removeFrom } from './set-index.ts';

test('a key is removed together with its last value', () => {
  const index = new Map<string, Set<number>>();
  for (const one of [1, 2]) addTo(index, 'web', one);
  removeFrom(index, 'web', 1);
  expect(index).toEqual(new Map([['web', new Set([2])]]));
  removeFrom(index, 'web', 2);
  expect(index.size).toBe(0);
});
