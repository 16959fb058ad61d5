import { expect, test } from 'vitest';
import { announceRestart } from './upgrade-node.ts';

test('a new leader hears of the restart, even if a notice to the old one hangs', async () => {
  const ended = new AbortController();
  let notices = 0;
  const expectRestart = () => {
    notices += 1;
    if (notices === 3) ended.abort();
    return notices === 2 ? new Promise<void>(() => {}) : Promise.resolve();
  };
  const node = { cluster: [], isReplica: true, name: 'r1' };
  await announceRestart({ expectRestart }, node, ended.signal, () => Promise.resolve());
  await new Promise(setImmediate);
  expect(notices).toBe(3);
});
