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
  const queue = new FairQueue(rounds.schedule);
  const done: string[] = [];
  for (const name of ['a1', 'a2', 'a3', 'b1']) queue.add(name[0] ?? '', () => done.push(name));
  rounds.run();
  queue.add('c', () => done.push('c1'));
  while (rounds.run() > 0) done.push('others');
  expect(done).toEqual(['a1', 'b1', 'others', 'a2', 'others', 'c1', 'others', 'a3', 'others']);
});

test('runs a task that another task adds in a later round', () => {
  const rounds = new Rounds();
  const queue = new FairQueue(rounds.schedule);
  const done: string[] = [];
  queue.add('a', () => queue.add('a', () => done.push('second')));
  expect(rounds.run()).toBe(1);
  expect(done).toEqual([]);
  expect(rounds.run()).toBe(1);
  expect(done).toEqual(['second']);
  expect(rounds.run()).toBe(0);
});
