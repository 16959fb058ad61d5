/** Routes over real sockets on loopback, with a virtual clock for their timeouts. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, createServer as listen, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { dialTcp } from '../../../adapters/streams/dial-tcp.ts';
import { Authority, makeAuthority, type ServerIdentity } from '../../../adapters/tls/authority.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { RouteServer } from './route-server.ts';

const HOST = 'shop.example.org';
const WAIT = { timeout: 20_000 };
let identity: ServerIdentity;
beforeAll(async () => {
  const authority = new Authority(await makeAuthority(Date.now()));
  identity = await authority.makeServerIdentity([HOST, 'blog.example.org'], Date.now());
});

type Handler = (request: IncomingMessage, response: ServerResponse) => void;
const echo: Handler = (request, response) =>
  void text(request).then(
    (body) => response.end(JSON.stringify({ url: request.url, headers: request.headers, body })),
    () => undefined,
  );

/** The routes `/` to shop and `/api` to api, which both lead to `handler`. */
async function start(handler: Handler = echo) {
  const clock = new VirtualClock();
  const sockets: Socket[] = [];
  const seen = { requests: [] as IncomingMessage[], targets: [] as string[], isDown: false };
  const program = createServer((request, response) => {
    seen.requests.push(request);
    handler(request, response);
  });
  const routes = new RouteServer({
    clock,
    cipher: () => ({ open: (sealed) => sealed }),
    connect: async (target) => {
      seen.targets.push(target);
      if (seen.isDown) throw new CodedError('unavailable', target);
      return dialTcp('127.0.0.1', programPort);
    },
  });
  const secure = listen({ allowHalfOpen: true }, (user) => routes.serveTls(443, HOST, user));
  const plain = listen({ allowHalfOpen: true }, (user) => routes.servePlain(80, user));
  const [programPort = 0, port = 0, plainPort = 0] = await Promise.all(
    [program, secure, plain].map(async (server) => {
      server.on('connection', (socket: Socket) => sockets.push(socket));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return (server.address() as AddressInfo).port;
    }),
  );
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    for (const server of [program, secure, plain]) server.close();
  });
  const values = [{ certificate: identity.certificatePem, key: identity.keyPem }];
  const certificate = { digest: '1', texts: [JSON.stringify(values)] };
  const route = { at: '', port: 443, host: HOST, proxyProtocol: false, service: 'shop' };
  routes.update([
    { ...route, certificate, path: '/', trustedProxies: ['127.0.0.2', '::/0'] },
    { ...route, certificate, path: '/api', service: 'api', trustedProxies: ['::1', '127.0.0.0/8'] },
    { ...route, certificate, path: '/', host: 'blog.example.org', service: 'blog' },
    { ...route, port: 80, redirectTo: 443, challenges: [{ token: 't', response: 't.key' }] },
  ]);
  const options = { ca: identity.caPem, servername: HOST };
  const open = () => connectTls({ ...options, host: '127.0.0.1', port }).on('error', () => {});
  return { clock, open, options, plainPort, port, program, route, routes, seen };
}

const head = (line: string, ...headers: string[]) =>
  [`${line} HTTP/1.1`, `Host: ${HOST}`, ...headers, '', ''].join('\r\n');
const get = (path: string) => head(`GET ${path}`, 'Connection: close');

/** Resolves to all that the server sends before it closes the connection. */
function exchange(socket: Duplex, request: string): Promise<string> {
  let received = '';
  socket.on('data', (bytes) => {
    received += bytes.toString('latin1');
  });
  socket.write(request, 'latin1');
  return new Promise((resolve) => socket.once('close', () => resolve(received)));
}

test('https/own-forwarded-headers: a client cannot set or remove them', async () => {
  const { open, seen } = await start();
  const forged = ['X-Forwarded-For', 'X_Forwarded_For', 'X-Forwarded-Prefix', 'X-Real-IP'];
  const headers = [...forged, 'Forwarded', 'Proxy', 'Hop', 'Kept'].map((name) => `${name}: a`);
  await exchange(open(), head('GET /', ...headers, 'Connection: close, hop, x-forwarded-proto'));
  expect(seen.requests[0]?.headers).toEqual({
    host: HOST,
    kept: 'a',
    connection: 'keep-alive',
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-host': HOST,
    'x-forwarded-port': '443',
    'x-forwarded-proto': 'https',
  });
});

test('https/own-forwarded-headers: those of a trusted proxy are kept and extended', async () => {
  const { open, seen } = await start();
  const sent = [
    'For: 192.0.2.1, 192.0.2.2',
    'For: 192.0.2.3',
    'Proto: http',
    'Host: cdn',
    'Ssl: a',
  ];
  const headers = [...sent.map((one) => `X-Forwarded-${one}`), 'X_Forwarded_For: a'];
  const requests = head('GET /api', ...headers) + head('GET /', ...headers) + get('/api');
  await exchange(open(), requests);
  const forwarded = seen.requests.map(({ headers }) =>
    Object.entries(headers).flatMap(([name, value]) => (name.startsWith('x') ? value : [])),
  );
  expect(forwarded).toEqual([
    ['192.0.2.1, 192.0.2.2, 192.0.2.3, 127.0.0.1', 'cdn', '443', 'http'],
    ['127.0.0.1', HOST, '443', 'https'],
    ['127.0.0.1', HOST, '443', 'https'],
  ]);
});

/** UTF-8, and bytes that are not valid in it. */
const BYTES = `${Buffer.from('März 5€').toString('latin1')} \xe4\xff\x85\xa0`;
const FIELDS = ['Content-Disposition', 'ETag', 'ETag', 'Set-Cookie', 'Cookie', '__proto__']
  .map((name) => `${name}: ${BYTES}`)
  .join('\r\n');
const CHUNKS = `2\r\nok\r\n0\r\nSum: ${BYTES}\r\n\r\n`;
const CHUNKED = 'Transfer-Encoding: chunked\r\nTrailer: Sum';

test.each([
  ['a length', 'GET', 200, 'Content-Length: 2', 'ok'],
  ['chunks and trailers', 'GET', 200, CHUNKED, CHUNKS],
  ['no framing', 'GET', 200, 'Expect: a', ''],
  ['an empty body', 'GET', 200, 'Content-Length: 0', ''],
  ['a length, to HEAD', 'HEAD', 200, 'Content-Length: 2', ''],
  ['chunks, to HEAD', 'HEAD', 200, CHUNKED, ''],
  ['no content', 'GET', 204, 'Trailer: Sum', ''],
  ['no change', 'GET', 304, 'Content-Length: 2', ''],
  ['early hints', 'GET', 103, 'Link: </a>', 'HTTP/1.1 204 Done\r\n'],
])('https/unchanged-bytes: a response with %s', async (_, method, status, framing, body) => {
  const line = `HTTP/1.1 ${status} ${BYTES}\r\n`;
  const sent = `${line}${framing}\r\n${FIELDS}\r\n\r\n${body}${status < 200 ? '\r\n' : ''}`;
  const { open } = await start(({ socket }) => socket.end(sent, 'latin1'));
  const received = await exchange(open(), head(`${method} /`, 'Connection: close'));
  for (const part of [line, FIELDS, `\r\n\r\n${body}`]) expect(received).toContain(part);
  expect(await exchange(open(), head(`${method} /`).replace('1.1', '1.0'))).toMatch(/^\S+ [23]/);
});

test.each([
  ['no body', 'GET', 'Accept: a', ''],
  ['no body or length', 'POST', 'Accept: a', ''],
  ['a length', 'POST', 'Content-Length: 2', 'ok'],
  ['chunks and trailers', 'POST', CHUNKED, CHUNKS.replace('Sum', 'X-Forwarded-For: a\r\nSum')],
])('https/unchanged-bytes: a request with %s', async (_, method, framing, body) => {
  const { open, program, seen } = await start();
  let received = '';
  program.on('connection', (socket: Socket) =>
    socket.on('data', (bytes) => {
      received += bytes.toString('latin1');
    }),
  );
  await exchange(open(), head(`${method} /`, framing, FIELDS, 'Connection: close') + body);
  expect(received).toContain(FIELDS);
  expect(received.includes('chunked')).toBe(framing === CHUNKED);
  expect(seen.requests[0]?.rawTrailers).toEqual(framing === CHUNKED ? ['Sum', BYTES] : []);
});

/** The program switches to `protocol`, and then echoes. Returns the requests that it has got. */
function acceptUpgrades({ program }: Awaited<ReturnType<typeof start>>, protocol: string) {
  const requests: IncomingMessage[] = [];
  program.on('upgrade', (request, socket, first) => {
    requests.push(request);
    const lines = ['HTTP/1.1 101 OK', FIELDS, 'Connection: upgrade', `Upgrade: ${protocol}`];
    socket.on('error', () => {}).write(`${lines.join('\r\n')}\r\n\r\n`, 'latin1');
    request.on('data', (bytes) => socket.write(bytes));
    request.once('end', () => {
      socket.write(first);
      socket.pipe(socket);
    });
  });
  return requests;
}

test.each(['', 'body', 'long'.repeat(50_000)])('any upgrade passes, with body %#', async (body) => {
  const started = await start();
  const requests = acceptUpgrades(started, 'Control/2');
  const offer = ['Connection: upgrade', 'Upgrade: h2c, control/2, other', FIELDS];
  const socket = started.open();
  const request = head('POST /', `Content-Length: ${body.length}`, ...offer);
  const received = exchange(socket, `${request}${body}early `);
  socket.once('data', () => socket.end('late'));
  const lines = ['HTTP/1.1 101 OK', FIELDS, 'connection: upgrade', 'upgrade: Control/2'];
  expect(await received).toBe(`${lines.join('\r\n')}\r\n\r\n${body}early late`);
  expect(requests[0]?.headers).toMatchObject({ upgrade: 'control/2, other', cookie: BYTES });
});

test('a client that resets its connection within the body of an upgrade ends only that', async () => {
  const started = await start();
  const requests = acceptUpgrades(started, 'other');
  const socket = started.open();
  socket.write(
    `${head('POST /', 'Content-Length: 9', 'Connection: upgrade', 'Upgrade: other')}half`,
  );
  await once(socket, 'data');
  const closed = new Promise((resolve) => requests[0]?.socket.once('close', resolve));
  socket.destroy(new Error('reset'));
  await closed;
  expect(await exchange(started.open(), head('GET /', 'Connection: close'))).toContain(' 200 ');
});

test.each(['h2c', 'H2C', 'HTTP/2.0', 'TLS/1.2, HTTP/1.1'])(
  'https/no-requests-in-upgrades: a request that offers %s is served as HTTP/1.1',
  async (protocol) => {
    const started = await start();
    const upgrades = acceptUpgrades(started, protocol);
    const offer = head(
      'POST /',
      'Connection: upgrade',
      `Upgrade: ${protocol}`,
      'Content-Length: 2',
    );
    expect(await exchange(started.open(), `${offer}ok${get('/api')}`)).toContain('"body":"ok"');
    expect([upgrades.length, started.seen.requests.length]).toEqual([0, 1]);
  },
);

test('https/no-requests-in-upgrades: a program cannot switch to another protocol', async () => {
  const started = await start();
  acceptUpgrades(started, 'h2c');
  const offer = head('GET /', 'Connection: upgrade', 'Upgrade: websocket, h2c');
  expect(await exchange(started.open(), offer + get('/api'))).toMatch(/^HTTP\/1.1 502 /);
});

test('https/host-is-server-name: another host is misdirected', async () => {
  const { open, seen } = await start();
  expect(await exchange(open(), get('/').replace('shop', 'blog'))).toContain(' 421 ');
  expect(seen.targets).toEqual([]);
});

test.each([
  ['both lengths', 400, ['Content-Length: 4', 'Transfer-Encoding: chunked']],
  ['two lengths', 400, ['Content-Length: 4', 'Content-Length: 5']],
  ['a space before the colon', 400, ['Transfer-Encoding : chunked']],
  ['another coding', 501, ['Transfer-Encoding: gzip, chunked']],
  ['a chunked upgrade', 411, ['Connection: upgrade', 'Upgrade: a', 'Transfer-Encoding: chunked']],
  ['huge headers', 431, [`Cookie: ${'a'.repeat(limits.routeHeaderBytes)}`]],
])('a request with %s is refused', async (_, status, headers) => {
  const { open, seen } = await start();
  const request = `${head('POST /', ...headers, 'Connection: close')}0\r\n\r\n`;
  expect(await exchange(open(), request)).toContain(`HTTP/1.1 ${status} `);
  expect(seen.requests).toEqual([]);
});

test('https/own-framing: a body is never read as a request', async () => {
  const { open, seen } = await start();
  const body = get('/smuggled');
  const headers = [`Content-Length: ${body.length}`, 'Connection: close, content-length'];
  expect(await exchange(open(), head('GET /', ...headers) + body)).toContain('"body":"GET /smug');
  const chunked = head('GET /', 'Transfer-Encoding: chunked', 'Connection: close');
  const chunks = `${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`;
  expect(await exchange(open(), chunked + chunks)).toContain('"body":"GET /smug');
  const upgrade = head('GET /', 'Connection: upgrade', 'Upgrade: websocket');
  expect(await exchange(open(), upgrade + body)).toContain(' 200 ');
  const refused = head('POST /', 'Connection: upgrade', 'Upgrade: other', 'Content-Length: 2');
  expect(await exchange(open(), `${refused}ok${body}`)).toContain('"body":"ok"');
  expect(seen.requests.map(({ url }) => url)).toEqual(['/', '/', '/', '/']);
});

test('https/own-framing: an upload that breaks off does not look complete', async () => {
  const { open, seen } = await start();
  const stream = open();
  stream.write(`${head('POST /', 'Transfer-Encoding: chunked')}4\r\nhalf\r\n`);
  const request = await vi.waitUntil(() => seen.requests[0], WAIT);
  stream.destroy(new Error('gone'));
  await vi.waitUntil(() => request.destroyed, WAIT);
  expect(request.complete).toBe(false);
});

test('https/own-framing: a response streams, and does not look complete if it breaks off', async () => {
  const { open, seen } = await start((_, response) => response.write('half'));
  const socket = open();
  socket.on('data', (bytes) => bytes.includes('half') && seen.requests[0]?.socket.destroy());
  expect(await exchange(socket, get('/'))).toMatch(/chunked.*\r\n4\r\nhalf\r\n$/s);
});

test('https/drain-before-stop: a connection is reused, but not for long', async () => {
  const { clock, open, seen } = await start();
  for (const path of ['/', '/a', '/api', '/b']) await exchange(open(), get(path));
  expect(seen.targets).toEqual(['shop', 'api']);
  clock.advance(limits.routeReuseMs);
  await vi.waitUntil(() => seen.requests.every(({ socket }) => socket.destroyed), WAIT);
  await exchange(open(), get('/'));
  expect(seen.targets).toEqual(['shop', 'api', 'shop']);
});

test('only a harmless request is repeated when a reused connection breaks', async () => {
  const used = new WeakSet<Socket>();
  const { open } = await start(({ socket }, response) => {
    if (used.has(socket)) socket.destroy();
    else response.end();
    used.add(socket);
  });
  for (const path of ['/', '/again']) expect(await exchange(open(), get(path))).toContain(' 200 ');
  expect(await exchange(open(), head('POST /', 'Connection: close'))).toContain(' 502 ');
});

test('a request waits for an instance, but not forever', async () => {
  const { clock, open, seen } = await start();
  seen.isDown = true;
  const patient = exchange(open(), get('/'));
  await vi.waitUntil(() => seen.targets.length === 1, WAIT);
  seen.isDown = false;
  clock.advance(1_000);
  expect(await patient).toContain(' 200 ');
  seen.isDown = true;
  const late = exchange(open(), get('/api'));
  await vi.waitUntil(() => seen.targets.includes('api'), WAIT);
  clock.advance(limits.routeWaitMs);
  expect(await late).toContain(' 503 ');
});

test('slow clients are disconnected, but a slow program is waited for', async () => {
  const responses: ServerResponse[] = [];
  const { clock, open, seen } = await start(({ url }, response) => {
    if (url === '/poll') responses.push(response);
    if (url === '/large') response.write(Buffer.alloc(32 * 2 ** 20));
  });
  const slowHeaders = exchange(open(), 'GET / HTTP/1.1\r\n');
  const slowBody = exchange(open(), `${head('POST /', 'Content-Length: 9')}a`);
  const slowReader = open();
  slowReader.write(get('/large'));
  const polling = exchange(open(), get('/poll'));
  await once(slowReader, 'readable');
  await vi.waitUntil(() => seen.requests.length === 3, WAIT);
  const closed = () => seen.requests.filter(({ socket }) => socket.destroyed).map(({ url }) => url);
  await vi.waitUntil(() => {
    clock.advance(limits.routeStallMs);
    return closed().length === 2;
  }, WAIT);
  expect(await Promise.all([slowHeaders, slowBody])).toEqual(['', '']);
  responses[0]?.end('news');
  expect(await polling).toContain('news');
});

test('a flood of requests to one service leaves the other routes alone', async () => {
  const { open, seen } = await start();
  seen.isDown = true;
  const { routeRequests } = limits;
  for (let sent = 0; sent < routeRequests; sent += 1)
    await new Promise((resolve) => open().write(get('/'), resolve));
  await vi.waitUntil(() => seen.targets.length === routeRequests, WAIT);
  seen.isDown = false;
  expect(await exchange(open(), get('/'))).toContain('too many requests');
  expect(await exchange(open(), get('/api'))).toContain(' 200 ');
});

test('a WebSocket passes both ways, and outlasts the timeouts', async () => {
  const { clock, options, port, program } = await start();
  new WebSocketServer({ server: program }).on('connection', (socket) =>
    socket.on('message', (message) => socket.send(message)).on('error', () => {}),
  );
  const headers = { host: HOST };
  const socket = new WebSocket(`wss://127.0.0.1:${port}/`, 'chat', { ...options, headers });
  await once(socket, 'open');
  clock.advance(10 * limits.routeStallMs);
  socket.send('hello');
  expect([socket.protocol, String((await once(socket, 'message'))[0])]).toEqual(['chat', 'hello']);
  socket.close();
  await once(socket, 'close');
});

test('plain HTTP redirects, and serves pending challenges', async () => {
  const { plainPort } = await start();
  const ask = (request: string) => exchange(connect(plainPort, '127.0.0.1'), request);
  expect(await ask(get('/a?b'))).toMatch(/ 308 .*location: https:\/\/shop.example.org\/a\?b\r/s);
  expect(await ask(get('/.well-known/acme-challenge/t'))).toMatch(/ 200 .*\r\nt\.key$/s);
  expect(await ask(get('/.well-known/acme-challenge/u'))).toContain(' 404 ');
  expect(await ask(get('/').replace('shop', 'evil'))).toContain(' 404 ');
});

test('a route keeps its certificate if the next one is unusable, but passes it to no other service', async () => {
  const { open, route, routes } = await start();
  const broken = { ...route, path: '/', certificate: { digest: '2', texts: ['[{}]'] } };
  for (const _ of ['first', 'second'])
    expect(routes.update([broken])).toMatchObject([
      { reason: expect.stringMatching(/PEM .*, so the previous/) },
    ]);
  expect(await exchange(open(), get('/'))).toContain('200 OK');
  routes.update([{ ...broken, certificate: undefined }]);
  expect(await exchange(open(), get('/'))).toContain('200 OK');
  expect(routes.update([{ ...broken, service: 'shop.other' }])).toMatchObject([
    { reason: expect.stringMatching(/PEM \(.*\)$/) },
  ]);
});

test('a client that prefers HTTP/2 gets HTTP/1.1 (ADR 0042)', async () => {
  const { options, port } = await start();
  const ALPNProtocols = ['h2', 'http/1.1'];
  const socket = connectTls({ ...options, ALPNProtocols, host: '127.0.0.1', port });
  expect(await exchange(socket, get('/'))).toContain('HTTP/1.1 200 ');
  expect(socket.alpnProtocol).toBe('http/1.1');
});
