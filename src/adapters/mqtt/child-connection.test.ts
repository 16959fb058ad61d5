import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { connectionOf } from './child-connection.ts';
import { requestEcho } from './echo.ts';

test('only the response to its own ping passes a probe', async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const child = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => child.terminate());
  const connection = connectionOf((await once(server, 'connection'))[0]);
  expect(await connection.probe()).toBe(true);
  child.pause();
  requestEcho(child, 1_000); // the last words of a box that has lost power
  expect([await connection.probe(), connection.isOpen()]).toEqual([false, true]);
}, 15_000);
