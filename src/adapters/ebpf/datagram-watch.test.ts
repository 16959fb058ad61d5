import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { watchDatagrams } from './datagram-watch.ts';

async function bound(address: string): Promise<Socket> {
  const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4').bind(0, address);
  onTestFinished(() => void socket.close());
  await once(socket, 'listening');
  return socket;
}

async function deliver(from: Socket, to: Socket): Promise<void> {
  from.send('hello', to.address().port, to.address().address);
  await once(to, 'message');
}

function watch(server: Socket) {
  const watched = watchDatagrams({ pid: process.pid, ports: [1, server.address().port] });
  onTestFinished(() => watched.close());
  return watched;
}

test.each([
  ['127.0.0.1', '127.0.0.7'],
  ['::1', '::1'],
])('reports who sends to a port of %s, and ignores other traffic', async (host, address) => {
  const [server, other, user] = [await bound(host), await bound(host), await bound(address)];
  const watched = watch(server);
  await deliver(user, other);
  await deliver(server, user);
  expect(watched.takeSenders()).toEqual([]);
  await deliver(user, server);
  await deliver(user, server);
  expect(watched.takeSenders()).toEqual([address]);
  expect(watched.takeSenders()).toEqual([]);
});

test('a flood leaves no backlog that would count as later use', async () => {
  const [server, user] = [await bound('127.0.0.1'), await bound('127.0.0.7')];
  const watched = watch(server);
  for (let count = 0; count < 2_000; count += 1) await deliver(user, server);
  expect(watched.takeSenders()).toEqual(['127.0.0.7']);
  expect(watched.takeSenders()).toEqual([]);
});
