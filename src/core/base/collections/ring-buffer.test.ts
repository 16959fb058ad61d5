import { expect, it } from 'vitest';
import { RingBuffer } from './ring-buffer.ts';

it('keeps the latest items in order, and returns the displaced one', () => {
  const latest = new RingBuffer<number>(3);
  const went = [1, 2, 3, 4, 5, 6, 7].map((item) => latest.push(item));
  expect(went).toEqual([undefined, undefined, undefined, 1, 2, 3, 4]);
  expect(latest.all()).toEqual([5, 6, 7]);
  expect([-1, 0, 1, 2, 3].map((index) => latest.at(index))).toEqual([
    undefined,
    5,
    6,
    7,
    undefined,
  ]);
});

it('has fewer items before it is full', () => {
  const latest = new RingBuffer<string>(3);
  expect([latest.length, latest.all(), latest.at(0)]).toEqual([0, [], undefined]);
  latest.push('a');
  latest.push('b');
  expect([latest.length, latest.all(), latest.at(1)]).toEqual([2, ['a', 'b'], 'b']);
});
