import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { freePort } from '../../../test/rig/free-port.ts';
import { httpProbe } from './http-probe.ts';

let server: Server | undefined;
afterEach(() => server?.close());

/** A program that does this with each connection, after the request has come. */
async function listen(answer: (socket: Socket) => void): Promise<number> {
  server = createServer((socket) => {
    socket.on('error', () => undefined).once('data', () => answer(socket));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** Writes without end, as fast as the other side reads. */
function flood(socket: Socket, text: string): void {
  const write = (): void => {
    while (!socket.destroyed && socket.write(text));
  };
  socket.on('drain', write);
  write();
}

test.each([
  ['a status', (socket: Socket) => socket.end('HTTP/1.1 204 No Content\r\n\r\n'), 204],
  [
    'a redirect, which is not followed',
    (socket: Socket) => socket.end('HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1/\r\n\r\n'),
    302,
  ],
  [
    'a body without end, which is not read',
    (socket: Socket) => flood(socket, `HTTP/1.1 200 OK\r\n\r\n${'x'.repeat(1_000_000)}`),
    200,
  ],
  [
    'an early answer before the real one',
    (socket: Socket) =>
      socket.end('HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 503 Service Unavailable\r\n\r\n'),
    503,
  ],
  ['headers without end', (socket: Socket) => flood(socket, 'HTTP/1.1 200 OK\r\na: b'), 'too long'],
  [
    'early answers without end',
    (socket: Socket) => flood(socket, 'HTTP/1.1 100 Continue\r\n\r\n'),
    'connection closed',
  ],
  ['something else', (socket: Socket) => socket.end('+PONG\r\n'), 'not HTTP'],
  ['nothing', (socket: Socket) => socket.end(), 'connection closed'],
  ['a reset', (socket: Socket) => socket.resetAndDestroy(), 'connection closed'],
  [
    'another protocol',
    (socket: Socket) =>
      socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n'),
    'no response',
  ],
])('a program that answers with %s', async (_what, answer, expected) => {
  const outcome = await httpProbe.get(await listen(answer), '/', new AbortController().signal);
  expect(outcome).toEqual(
    typeof expected === 'number'
      ? { ok: true, value: expected }
      : { ok: false, error: expect.stringContaining(expected) },
  );
});

test('a program that never answers keeps the request until it is aborted', async () => {
  const abort = new AbortController();
  const port = await listen(() => abort.abort());
  expect(await httpProbe.get(port, '/', abort.signal)).toEqual({
    ok: false,
    error: 'timed out waiting for a response',
  });
});

test('a port on which nothing listens refuses the connection', async () => {
  expect(await httpProbe.get(await freePort(), '/', new AbortController().signal)).toEqual({
    ok: false,
    error: 'connection refused',
  });
});
