import { expect, test } from 'vitest';
import { DialRoute } from './dial-route.ts';

const SHORT = ['r3'];
const LONG = ['r4', 'r5'];

test('the direct route has some seconds alone, then it takes turns with each path', () => {
  const route = new DialRoute(0);
  const take = (nowMs: number) => route.take(nowMs, [SHORT, LONG]);
  expect([take(0), take(1_000)]).toEqual([[], []]);
  expect([0, 1, 2, 3, 4].map(() => take(5_000))).toEqual([SHORT, [], LONG, [], SHORT]);
  route.lost(10_000);
  expect([take(11_000), take(13_000)]).toEqual([[], SHORT]);
});

test('a replica without paths dials directly', () => {
  expect(new DialRoute(0).take(60_000, [])).toEqual([]);
});

test('a peer that returns and reaches a neighbour first is dialled directly', () => {
  const route = new DialRoute(0);
  expect(route.take(60_000 + route.pathFound(60_000, SHORT), [SHORT])).toEqual([]);
  expect(route.take(62_000, [SHORT])).toEqual(SHORT);
});

test('a longer path is used immediately, so that delays do not add up along a chain', () => {
  const route = new DialRoute(0);
  expect(route.pathFound(60_000, LONG)).toBe(0);
  expect(route.take(60_000, [LONG])).toEqual(LONG);
});
