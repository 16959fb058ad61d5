import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { expect, test } from 'vitest';
import { VirtualClock } from '../../adapters/memory/clock.ts';
import { readInstanceLogs } from './instance-logs.ts';

test('gives up on a node that dials back and then does not answer', async () => {
  const clock = new VirtualClock();
  const [near, far] = duplexPair();
  const { signal } = new AbortController();
  const logs = readInstanceLogs(clock, near, 'web-1', {
    follow: true,
    tailLines: undefined,
    signal,
  });
  await once(far, 'data');
  clock.advance(30_000);
  await expect(logs).rejects.toMatchObject({ code: 'unreachable' });
  expect(near.destroyed).toBe(true);
});
