import { expect, test } from 'vitest';
import { VirtualClock } from '../sim/memory/clock.ts';
import { sleep } from './sleep.ts';

test('a sleep lasts as long as it says, or until its signal aborts', async () => {
  const clock = new VirtualClock();
  const { signal, abort } = abortable();
  const ended: string[] = [];
  const short = sleep(clock, 10).then(() => ended.push(`short at ${clock.nowMs()}`));
  const long = sleep(clock, 1_000, signal).then(() => ended.push(`long at ${clock.nowMs()}`));
  clock.advance(10);
  await short;
  abort();
  await long;
  await sleep(clock, 1_000, signal);
  expect(ended).toEqual(['short at 10', 'long at 10']);
  expect(clock.nextAtMs()).toBeNull();
});

function abortable() {
  const controller = new AbortController();
  return { signal: controller.signal, abort: () => controller.abort() };
}
