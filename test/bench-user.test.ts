/** A benchmark's user must not follow a move sooner than a real client would. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, test } from 'vitest';
import { CachingClient } from '../bench/users/user.ts';
import { freePort } from './rig/free-port.ts';

test('a user moves only on a new connection after the TTL', async ({ onTestFinished }) => {
  const [first, second] = ['127.0.0.1', '127.0.0.2'];
  const port = await freePort();
  const servers = [first, second].map((host) =>
    createServer({ keepAliveTimeout: 0 }, (_, response) => response.end()).listen(port, host),
  );
  await Promise.all(servers.map((server) => once(server, 'listening')));
  let [address, nowMs] = [first, 0];
  const client = new CachingClient({
    resolve: async () => ({ address, ttl: 5 }),
    nowMs: () => nowMs,
  });
  onTestFinished(() => {
    client.close();
    for (const server of servers) server.close();
  });
  const request = () => client.request('web.edge.test', port);
  expect(await request()).toBe(first);

  [address, nowMs] = [second, 4_999];
  servers[0]?.closeAllConnections();
  expect(await request(), 'the address is cached').toBe(first);
  nowMs = 5_000;
  expect(await request(), 'the connection is open').toBe(first);
  servers[0]?.closeAllConnections();
  expect(await request()).toBe(second);
});
