/**
 * library/tendril-lock.mjs during outages. test/long/releases/update-locks.test.ts has a real
 * agent.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { UpdateLock, UpdateWaitingError } from '../library/tendril-lock.mjs';

/** Without a status, the agent hangs. */
function agentWith(status?: number) {
  const socketPath = join(tmpdir(), `${randomUUID()}.sock`);
  const server = createServer((_, response) => {
    if (status) response.writeHead(status).end('{"ttlMs":60000}');
  });
  onTestFinished(() => server.close().closeAllConnections());
  return {
    lock: new UpdateLock({ socketPath }),
    start: () => once(server.listen(socketPath), 'listening'),
    nextMethod: async () => (await once(server, 'request'))[0].method,
  };
}

test('work starts while the agent is down, and takes the lock when it returns', async () => {
  const { lock, nextMethod, start } = agentWith(200);
  expect(await lock.run('payment', () => start().then(nextMethod))).toBe('PUT');
  expect(await nextMethod()).toBe('DELETE');
});

test.each([
  ['is starting', 503],
  ['hangs', undefined],
])('work runs if the agent %s', async (_, status) => {
  const { lock, start } = agentWith(status);
  await start();
  expect(await Promise.all([1, 2].map((job) => lock.run('payment', () => job)))).toEqual([1, 2]);
});

test('a closed lock refuses work', async () => {
  const { lock, start } = agentWith(409);
  await start();
  await expect(lock.run('payment', () => expect.unreachable())).rejects.toThrow(UpdateWaitingError);
});
