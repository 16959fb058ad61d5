import { expect, test } from 'vitest';
import { DialRoute } from './dial-route.ts';

test('the direct way has some seconds alone, then it takes turns with each relay', () => {
  const route = new DialRoute(0);
  const take = (nowMs: number) => route.take(nowMs, ['r3', 'r4']);
  expect([take(0), take(1_000)]).toEqual([null, null]);
  expect([0, 1, 2, 3, 4].map(() => take(5_000))).toEqual(['r3', null, 'r4', null, 'r3']);
  route.lost(10_000);
  expect([take(11_000), take(13_000)]).toEqual([null, 'r3']);
});

test('a replica without direct links takes the direct way', () => {
  expect(new DialRoute(0).take(60_000, [])).toBeNull();
});
