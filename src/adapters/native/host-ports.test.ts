import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, it } from 'vitest';
import { OsHostPorts } from './host-ports.ts';

it('returns free ports, and no port twice in a row', async () => {
  const ports = new OsHostPorts();
  const picked = await Promise.all(
    ['tcp', 'tcp', 'udp', 'tcp'].map((protocol) => ports.pick(protocol as 'tcp' | 'udp')),
  );
  expect(new Set(picked).size).toBe(picked.length);
  expect(Math.min(...picked)).toBeGreaterThan(1023);
});

it('keeps a port while it is free, and chooses another one if it is in use', async () => {
  const ports = new OsHostPorts();
  const port = await ports.pick('tcp');
  expect(await ports.pick('tcp', port)).toBe(port);
  const squatter = createServer().listen(port);
  await once(squatter, 'listening');
  expect((squatter.address() as AddressInfo).port).toBe(port);
  expect(await ports.pick('tcp', port)).not.toBe(port);
  squatter.close();
});

it('finds a TCP listener by its address, and ignores its closed connections', async () => {
  const ports = new OsHostPorts();
  const server = createServer((socket) => socket.end()).listen(0, '127.0.0.2');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  expect(await ports.isBound('tcp', port, 'all')).toBe(true);
  expect(await ports.isBound('tcp', port, 'loopback')).toBe(false);
  expect(await ports.isBound('udp', port, 'all')).toBe(false);
  // The server closes first, so its end of the connection stays in TIME_WAIT.
  await once(connect(port, '127.0.0.2').resume(), 'close');
  await once(server.close(), 'close');
  expect(await ports.isBound('tcp', port, 'all')).toBe(false);
});

it('ignores the connections of a program that did not set SO_REUSEADDR', async () => {
  const ports = new OsHostPorts();
  const server = createServer((socket) => socket.resume()).listen(0);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  expect(await ports.isBound('tcp', port, 'loopback')).toBe(true);
  // Node does not set the option on a client's socket.
  const client = connect(port, '127.0.0.1').resume();
  await once(client, 'connect');
  const { localPort = 0 } = client;
  await once(client.end(), 'close');
  expect(await ports.isBound('tcp', localPort, 'all')).toBe(false);
  server.close();
});

it.each([true, false])('finds a UDP socket (shared: %s)', async (reuseAddr) => {
  const ports = new OsHostPorts();
  const socket = createSocket({ type: 'udp4', reuseAddr }).bind(0);
  await once(socket, 'listening');
  const { port } = socket.address();
  expect(await ports.isBound('udp', port, 'all')).toBe(true);
  expect(await ports.isBound('udp', port, 'loopback')).toBe(!reuseAddr);
  socket.close();
});
