import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import {
  BodyTooLarge,
  createAgent,
  NoResponse,
  readBody,
  sendRequest,
  streamRequest,
} from './http-client.ts';

const SWITCH = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n';

async function serve(listener: RequestListener): Promise<URL> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
}

test.each([
  ['a string', () => 'GET /smuggled'],
  ['a stream', () => Readable.from(['GET ', '/smuggled'])],
])('%s stays the body of a DELETE', async (_kind, body) => {
  const to = await serve((request, response) => request.pipe(response));
  const response = await sendRequest({ to, method: 'DELETE', body: body() });
  expect(await text(response)).toBe('GET /smuggled');
});

test.each([undefined, 'abc', '\ufffd'])(
  'the length of the body %j is not taken on trust',
  async (body) => {
    const to = await serve((request, response) => request.pipe(response));
    const headers = { 'content-length': 1 };
    const response = await sendRequest({
      to,
      method: 'POST',
      headers,
      body,
      idleTimeoutMs: 10_000,
    });
    expect(await text(response)).toBe(body ?? '');
  },
);

test('a stream cannot exceed its declared length', async () => {
  const paths: unknown[] = [];
  const to = await serve(({ url }, response) => {
    paths.push(url);
    if (url === '/') body.write('bGET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n');
    else response.end();
  });
  const body = new PassThrough();
  body.write('a');
  const headers = { 'content-length': 2, connection: 'keep-alive' };
  await expect(sendRequest({ to, method: 'POST', headers, body })).rejects.toThrow('exceeds');
  await text(await sendRequest({ to, path: '/later' }));
  expect(paths).toEqual(['/', '/later']);
});

test('a body may reach its limit, but not exceed it', async () => {
  const to = await serve((_request, response) => response.end('12345'));
  expect(String(await readBody(await sendRequest({ to }), 5))).toBe('12345');
  await expect(readBody(await sendRequest({ to }), 4)).rejects.toThrow(BodyTooLarge);
});

test('a truncated body is an error, also if it broke before it was read', async () => {
  const to = await serve(({ socket }) =>
    socket.end('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n1'),
  );
  const response = await sendRequest({ to });
  await new Promise((resolve) => response.once('close', resolve));
  await expect(readBody(response, 100)).rejects.toThrow();
});

test('a proxied request fails if the server sends only informational responses', async () => {
  const to = await serve(({ socket }) =>
    socket.write('HTTP/1.1 102 Processing\r\n\r\n'.repeat(101)),
  );
  const request = streamRequest(connect(Number(to.port), to.hostname), {}).end();
  await expect(once(request, 'response')).rejects.toThrow('socket hang up');
});

test('a silent server runs into the idle timeout', async () => {
  const to = await serve(() => undefined);
  await expect(sendRequest({ to, idleTimeoutMs: 20 })).rejects.toThrow('no response in time');
});

test('a slow reader keeps its response, and a silent server still times out after it', async () => {
  const to = await serve((_request, response) => response.write('first'));
  const response = await sendRequest({ to, idleTimeoutMs: 500 });
  await once(response.socket, 'timeout');
  expect(response.socket.destroyed).toBe(false);
  await expect(text(response)).rejects.toThrow('aborted');
});

test('a response that nobody reads is aborted in the end', async () => {
  const to = await serve((_request, response) => response.write('first'));
  const response = await sendRequest({ to, idleTimeoutMs: 500 });
  expect(String(await once(response, 'error'))).toContain('aborted');
});

test('an upgrade keeps its first bytes, and is accepted only if it was requested', async () => {
  const to = await serve(({ socket }) => socket.end(`${SWITCH}first`));
  const response = await sendRequest({ to, headers: { connection: 'Upgrade', upgrade: 'echo' } });
  expect(await text(response.socket)).toBe('first');
  await expect(sendRequest({ to })).rejects.toThrow(NoResponse);
});

test('an agent reuses its connection', async () => {
  const to = await serve(({ socket }, response) => response.end(String(socket.remotePort)));
  const agent = createAgent('http:', { keepAlive: true, maxSockets: 1 });
  const clientPort = async () => text(await sendRequest({ to, agent }));
  expect(await clientPort()).toBe(await clientPort());
});

test('a signal aborts a body that is arriving, but not an upgraded connection', async () => {
  const to = await serve(({ headers, socket }, response) =>
    headers.upgrade ? socket.write(SWITCH) : response.write('part'),
  );
  const ended = new AbortController();
  const { signal } = ended;
  const headers = { connection: 'Upgrade', upgrade: 'echo' };
  const { socket } = await sendRequest({ to, headers, signal });
  const body = readBody(await sendRequest({ to, signal }), 100);
  ended.abort();
  await expect(body).rejects.toThrow();
  expect(socket.destroyed).toBe(false);
  socket.destroy();
});
