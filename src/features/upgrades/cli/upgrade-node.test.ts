import { expect, onTestFinished, test, vi } from 'vitest';
import { announceRestart } from './upgrade-node.ts';

test('a new leader hears of the restart in time, even if a notice to the old one hangs', async () => {
  vi.useFakeTimers();
  const ended = new AbortController();
  onTestFinished(() => {
    ended.abort();
    vi.useRealTimers();
  });
  let notices = 0;
  const expectRestart = () => (++notices === 2 ? new Promise<void>(() => {}) : Promise.resolve());
  const node = { cluster: [], isReplica: true, name: 'r1' };
  await announceRestart({ expectRestart }, node, ended.signal);
  await vi.advanceTimersByTimeAsync(9_000);
  expect(notices).toBeGreaterThan(2);
});
