import { expect, test } from 'vitest';
import { VirtualClock } from '../sim/memory/clock.ts';
import { InputQueue } from './input-queue.ts';
import { KeyedQueue } from './keyed-queue.ts';
import { PendingReplies } from './pending-replies.ts';
import { SerialQueue } from './serial-queue.ts';
import { sleep } from './sleep.ts';

test('a serial queue runs one action at a time, also after a failure', async () => {
  const clock = new VirtualClock();
  const queue = new SerialQueue();
  const events: string[] = [];
  const first = queue.run(async () => {
    await sleep(clock, 10);
    events.push('first');
    throw new Error('first failed');
  });
  const second = queue.run(async () => events.push('second'));
  await null;
  clock.advance(10);
  await expect(first).rejects.toThrow('first failed');
  await second;
  await queue.settled();
  expect(events).toEqual(['first', 'second']);
});

test('a keyed queue lets the actions of one key wait for each other only', async () => {
  const clock = new VirtualClock();
  const queue = new KeyedQueue();
  const events: string[] = [];
  const slow = queue.run('a', async () => {
    await sleep(clock, 10);
    events.push('a1');
    throw new Error('a1 failed');
  });
  const next = queue.run('a', async () => events.push('a2'));
  await queue.run('b', async () => events.push('b'));
  clock.advance(10);
  await expect(slow).rejects.toThrow('a1 failed');
  await next;
  await queue.settled();
  expect(events).toEqual(['b', 'a1', 'a2']);
});

test('an input that arrives during a step waits for its end', () => {
  const events: string[] = [];
  const queue = new InputQueue<number>((input) => {
    events.push(`${input} begins`);
    if (input < 3) expect(queue.take(input + 2)).toBe(false);
    events.push(`${input} ends`);
  });
  expect(queue.take(1)).toBe(true);
  expect(queue.take(5)).toBe(true);
  expect(events).toEqual(['1 begins', '1 ends', '3 begins', '3 ends', '5 begins', '5 ends']);
});

test('each reply reaches the request with its number', async () => {
  const replies = new PendingReplies<string>();
  const [first, second, third] = [replies.wait(1), replies.wait(2), replies.wait(3)];
  replies.resolve(2, 'two');
  replies.resolve(4, 'to no request');
  expect(await second).toBe('two');
  replies.resolveAll('closed');
  expect(await Promise.all([first, third])).toEqual(['closed', 'closed']);
});
