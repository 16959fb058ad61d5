import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { systemClock } from './clock.ts';

it('supports longer timers than Node, and does not fire cancelled ones', async () => {
  const fired: string[] = [];
  const cancelLong = systemClock.startTimer(2 ** 31 + 5, () => fired.push('long'));
  systemClock.startTimer(0, () => fired.push('cancelled'))();
  await new Promise<void>((resolve) => systemClock.startTimer(20, resolve));
  cancelLong();
  expect(fired).toEqual([]);
});

it.each([0, 1, 60_000])('a finished timer of %i ms releases its callback', async (delayMs) => {
  const start = (callback: () => void) =>
    [new WeakRef(callback), systemClock.startTimer(delayMs, callback)] as const;
  const [reference, cancel] = start(() => undefined);
  if (delayMs > 1) cancel();
  for (const ms of [5, 0])
    await new Promise<void>((resolve) => systemClock.startTimer(ms, resolve));
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect(reference.deref()).toBeUndefined();
  cancel();
});
