import { expect, test } from 'vitest';
import { VirtualClock } from '../sim/memory/clock.ts';
import { Condition } from './condition.ts';

test('a task waits until the state is as it needs, and no longer than its timeout', async () => {
  const clock = new VirtualClock();
  const condition = new Condition();
  let count = 0;
  const ended: string[] = [];
  const waits = [
    condition.wait(clock, 1_000).then(() => ended.push('next change')),
    condition.waitUntil(clock, 1_000, () => count === 2).then(() => ended.push('two')),
    condition.waitUntil(clock, 1_000, () => count === 3).then(() => ended.push('timeout')),
  ];
  count = 1;
  condition.notifyAll();
  await waits[0];
  expect(ended).toEqual(['next change']);
  count = 2;
  condition.notifyAll();
  await waits[1];
  expect(ended).toEqual(['next change', 'two']);
  await condition.waitUntil(clock, 1_000, () => count === 2);
  clock.advance(1_000);
  await waits[2];
  expect(clock.nextAtMs()).toBeNull();
});

test('an error in the predicate rejects that wait, and does not reach the notifier', async () => {
  const clock = new VirtualClock();
  const condition = new Condition();
  let isDeleted = false;
  const failing = condition.waitUntil(clock, 1_000, () => {
    if (isDeleted) throw new Error('deleted');
    return false;
  });
  const other = condition.wait(clock, 1_000);
  isDeleted = true;
  condition.notifyAll();
  await expect(failing).rejects.toThrow('deleted');
  await other;
  expect(clock.nextAtMs()).toBeNull();
});
