import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { ConnectionActivity } from '../../core/model/spec/self-organising.ts';
import { findConnections } from './own-connections.ts';

/** Answers `ping` after 30 ms, and nothing else. It runs as the child of a shell. */
const SERVER = `const server = require('node:net').createServer((socket) => {
  socket.on('error', () => undefined);
  socket.on('data', (data) => {
    const since = Date.now();
    while (Date.now() - since < 30);
    if (String(data) === 'ping') socket.write('pong');
    else console.log('read');
  });
}).listen(0, () => console.log(server.address().port));
process.stdin.on('end', () => process.exit()).resume();`;

async function startServer() {
  const shell = spawn('sh', ['-c', '"$0" --eval "$1"; true', process.execPath, SERVER]);
  onTestFinished(() => void shell.stdin.end());
  const port = Number(String((await once(shell.stdout, 'data'))[0]).replace(/\D\[\d+m/g, ''));
  return { pid: shell.pid ?? 0, port, output: shell.stdout };
}

async function ping(port: number, localAddress: string): Promise<Socket> {
  const user = connect({ port, host: '127.0.0.1', localAddress });
  onTestFinished(() => void user.destroy());
  user.write('ping');
  await once(user, 'data');
  return user;
}

function finderOf(pid: number, port: number) {
  const finder = findConnections({ pid, ports: [port] });
  onTestFinished(() => finder.close());
  return finder;
}

test('shows who has sent last, and closes only the chosen connection, with a FIN', async () => {
  const { output, pid, port } = await startServer();
  const [moved, other] = [await ping(port, '127.0.0.7'), await ping(port, '127.0.0.8')];
  const found = finderOf(pid, port).list((address) => address === '127.0.0.7');
  expect(found).toMatchObject([{ address: '127.0.0.7' }]);
  const hasSentLast: boolean[] = [];
  const observe = ({ receivedAgoMs, sentAgoMs }: ConnectionActivity) =>
    hasSentLast.push(sentAgoMs < receivedAgoMs) < 0;
  expect(found[0]?.closeIf(observe)).toBe(false);
  moved.write('a slow request');
  await once(output, 'data');
  expect(found[0]?.closeIf(observe)).toBe(false);
  expect(hasSentLast).toEqual([true, false]);

  expect(found[0]?.closeIf(() => true)).toBe(true);
  await once(moved, 'end'); // a reset would reject
  other.write('ping');
  expect(String((await once(other, 'data'))[0])).toBe('pong');
});

test('handover/own-sockets-only: does not find the connections of another program', async () => {
  const [instance, unrelated] = [await startServer(), await startServer()];
  await ping(unrelated.port, '127.0.0.7');
  expect(finderOf(instance.pid, unrelated.port).list(() => true)).toEqual([]);
  expect(finderOf(unrelated.pid, unrelated.port).list(() => true)).toHaveLength(1);
});
