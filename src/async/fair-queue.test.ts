import { expect, test } from 'vitest';
import { FairQueue } from './fair-queue.ts';

/** Runs the scheduled callbacks, one round after another. */
class Rounds {
  #next: (() => void)[] = [];
  readonly schedule = (callback: () => void) => void this.#next.push(callback);

  /** The number of calls. */
  run(): number {
    const calls = this.#next;
    this.#next = [];
    for (const call of calls) call();
    return calls.length;
  }
}

test('runs one task per round, of each owner in turn', () => {
  const rounds = new Rounds();
  const queue = new FairQueue({ schedule: rounds.schedule });
  const done: string[] = [];
  for (const name of ['a1', 'a2', 'a3', 'b1']) void queue.run(() => done.push(name), name[0]);
  rounds.run();
  void queue.run(() => done.push('c1'), 'c');
  while (rounds.run() > 0) done.push('others');
  expect(done).toEqual(['a1', 'b1', 'others', 'a2', 'others', 'c1', 'others', 'a3', 'others']);
});

test('runs a task that another task adds in a later round', () => {
  const rounds = new Rounds();
  const queue = new FairQueue({ schedule: rounds.schedule });
  const done: string[] = [];
  void queue.run(() => void queue.run(() => done.push('second')));
  expect(rounds.run()).toBe(1);
  expect(done).toEqual([]);
  expect(rounds.run()).toBe(1);
  expect(done).toEqual(['second']);
  expect(rounds.run()).toBe(0);
});

test('a limited queue starts the next task when one has ended, also by an error', async () => {
  const queue = new FairQueue({ limit: 2 });
  const fail: ((error: Error) => void)[] = [];
  const runs = [1, 2, 3, 4].map(() =>
    queue.run(() => new Promise((_, reject) => fail.push(reject))).catch(() => 'failed'),
  );
  expect(fail).toHaveLength(2);
  fail[1]?.(new Error('failed'));
  await runs[1];
  expect(fail).toHaveLength(3);
});

test('an owner that has used up its share waits without delaying the others', async () => {
  const queue = new FairQueue({ share: 1 });
  const { promise, resolve } = Promise.withResolvers<void>();
  const done: string[] = [];
  void queue.run(() => promise, 'a');
  const second = queue.run(() => done.push('a'), 'a');
  await queue.run(() => done.push('b'), 'b');
  resolve();
  await second;
  expect(done).toEqual(['b', 'a']);
});
