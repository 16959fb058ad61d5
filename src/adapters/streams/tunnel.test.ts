import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, connect, createServer as createListener } from 'node:net';
import { Duplex, duplexPair } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { KEY, SERVICE } from '../../core/model/messages/connections.ts';
import { join } from './join.ts';
import { acceptTunnel, type StreamRequest, serveTunnel, Tunnel } from './tunnel.ts';

const server = createServer();

let tunnel: Tunnel;
beforeAll(async () => {
  server.on('upgrade', (_request, socket, head) =>
    acceptTunnel(socket, head, (request) => {
      if (request.headers[SERVICE] !== 'echo')
        request.refuse(new CodedError('not_found', 'service x'));
      else {
        const stream = request.accept({ [KEY]: 'abc' });
        stream.pipe(stream);
      }
    }),
  );
  const listener = createListener((socket) => server.emit('connection', socket));
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const { port } = listener.address() as AddressInfo;
  tunnel = await Tunnel.request(connect(port, '127.0.0.1'), 'child');
  listener.close();
});
afterAll(() => {
  tunnel?.close();
});

test('many streams share a tunnel, and each ends by itself', async () => {
  const echo = async (message: string) => {
    const { headers, stream } = await tunnel.open({ [SERVICE]: 'echo' });
    stream.end(message);
    return [headers[KEY], await text(stream)];
  };
  const messages = Array.from({ length: 50 }, (_, at) => `${at}`.repeat(100_000));
  expect(await Promise.all(messages.map(echo))).toEqual(messages.map((one) => ['abc', one]));
});

test('a refused stream names the reason', async () => {
  const error = new CodedError('not_found', 'service x');
  await expect(tunnel.open({ [SERVICE]: 'x' })).rejects.toEqual(error);
});

test('a tunnel that its server ends takes no new streams, and present ones go on', async () => {
  const [near, far] = duplexPair();
  const end = serveTunnel(far, (request) => {
    const stream = request.accept();
    stream.pipe(stream);
  });
  const client = new Tunnel(near);
  const { stream } = await client.open({});
  end();
  await vi.waitUntil(() => client.isClosed);
  stream.end('hello');
  expect(await text(stream)).toBe('hello');
});

/** Unlike with `duplexPair`, each end learns when the other one closes. */
async function socketPair(): Promise<[Duplex, Duplex]> {
  const listener = createListener().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const near = connect((listener.address() as AddressInfo).port, '127.0.0.1');
  const [far] = await once(listener, 'connection');
  listener.close();
  return [near, far];
}

test('a slow reader gets all data, also after the tunnel has ended', async () => {
  const data = Buffer.alloc(1_000_000, 'answer');
  const [near, far] = await socketPair();
  serveTunnel(far, (request) => request.accept().end(data).resume());
  const client = new Tunnel(near);
  const { stream } = await client.open({});
  stream.end();
  client.end();
  await once(near, 'close');
  expect(data.equals(await buffer(stream))).toBe(true);
});

test('a write after the other end has left does not end the process', async () => {
  // Its own end takes time, as over a slow link.
  const near = new Duplex({
    read: () => undefined,
    write: (_bytes, _encoding, done) => done(),
    final: () => undefined,
  });
  const client = new Tunnel(near);
  const opening = client.open({}).catch((error: unknown) => error);
  near.push(null);
  await vi.waitUntil(() => near.writableEnded || near.destroyed);
  await expect(client.open({}, 1_000)).rejects.toMatchObject({ code: 'unreachable' });
  expect(await opening).toMatchObject({ code: 'unreachable' });
});

/** More than the resets at which a server of Node.js ends its session. */
const MANY = 1_300;

test('many connections that end normally leave their tunnel open', async () => {
  const [near, far] = await socketPair();
  serveTunnel(far, (request) => request.accept().end('answer').resume());
  const client = new Tunnel(near);
  const exchange = async () => {
    const [program, accepted] = duplexPair();
    const { stream } = await client.open({});
    program.resume().once('end', () => program.end());
    join(accepted, stream);
    await once(stream, 'close');
  };
  await Promise.all(Array.from({ length: MANY }, exchange));
  await client.open({});
  client.close();
});

test('many connections that are aborted do not end the others', async () => {
  const [near, far] = await socketPair();
  serveTunnel(far, (request) => {
    const stream = request.accept();
    stream.pipe(stream);
  });
  const client = new Tunnel(near);
  const { stream } = await client.open({});
  const aborted = await Promise.all(Array.from({ length: MANY }, () => client.open({})));
  for (const one of aborted) await once(one.stream.destroy(), 'close');
  expect(await text(stream.end('hello'))).toBe('hello');
});

/** RFC 9113, section 4.1. */
function frame(type: number, flags: number, stream: number, ...payload: number[]): Buffer {
  return Buffer.from([0, 0, payload.length, type, flags, 0, 0, 0, stream, ...payload]);
}
const [DATA, HEADERS, RESET, SETTINGS, PUSH, GO_AWAY, END_HEADERS] = [0, 1, 3, 4, 5, 7, 4];
/** Fields of RFC 7541, appendix A. */
const AUTHORITY = [1, 1, ...Buffer.from('x')];
const CONNECT = [2, 7, ...Buffer.from('CONNECT'), ...AUTHORITY];
const GET = [0x82, 0x84, 0x86, ...AUTHORITY];

test('a stream that the client has reset with unread data can be accepted and refused', async () => {
  const answers = [
    (request: StreamRequest) => request.accept(),
    (request: StreamRequest) => request.refuse(new CodedError('unavailable', 'too late')),
  ];
  for (const answer of answers) {
    const [near, far] = await socketPair();
    const answered = new Promise((resolve) =>
      serveTunnel(far, (request) => resolve(answer(request))),
    );
    const start = [Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frame(SETTINGS, 0, 0)];
    const request = [frame(HEADERS, END_HEADERS, 1, ...CONNECT), frame(DATA, 0, 1, 0)];
    near.write(Buffer.concat([...start, ...request, frame(RESET, 0, 1, 0, 0, 0, 0)]));
    await answered;
    near.destroy();
  }
});

test('a stream that the server pushes does not end the process', async () => {
  const [near, far] = duplexPair();
  const opening = new Tunnel(near).open({});
  let received = Buffer.alloc(0);
  far.on('data', (bytes: Buffer) => {
    received = Buffer.concat([received, bytes]);
  });
  await vi.waitUntil(() => received.includes('CONNECT'));
  far.write(frame(SETTINGS, 0, 0));
  far.write(frame(PUSH, END_HEADERS, 1, 0, 0, 0, 2, ...GET));
  far.write(frame(GO_AWAY, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1));
  await expect(opening).rejects.toMatchObject({ code: 'unreachable' });
});

test('a long reason is shortened, so it does not end the tunnel', async () => {
  const [near, far] = duplexPair();
  serveTunnel(far, (request) => request.refuse(new CodedError('not_found', '%'.repeat(40_000))));
  const client = new Tunnel(near);
  await expect(client.open({})).rejects.toMatchObject({ code: 'not_found' });
  client.close();
});

test('a reason that cannot be decoded is an ordinary refusal', async () => {
  const [near, far] = duplexPair();
  const hostile = createHttp2Server();
  hostile.on('stream', (stream) =>
    stream.respond({ ':status': 503, 'tendril-problem': '%' }, { endStream: true }),
  );
  hostile.emit('connection', far);
  const session = new Tunnel(near);
  await expect(session.open({})).rejects.toMatchObject({ code: 'unavailable' });
  session.close();
});

test('a stream that has ended meanwhile can still be accepted and refused', async () => {
  const requests: StreamRequest[] = [];
  const [near, far] = duplexPair();
  serveTunnel(far, (one) => requests.push(one));
  const opening = new Tunnel(near).open({});
  await vi.waitUntil(() => requests.length === 1);
  for (const end of [near, far]) end.destroy();
  await expect(opening).rejects.toMatchObject({ code: 'unreachable' });
  const [request] = requests;
  await vi.waitUntil(() => request?.accept().destroyed);
  request?.refuse(new CodedError('unavailable', 'too late'));
});

/** `duplexPair` has no buffers: a write ends when the other end has read it. */
test('both ends can write much at the same time', async () => {
  const data = Buffer.alloc(2 * limits.tunnelWindowBytes);
  const [near, far] = duplexPair();
  serveTunnel(far, (request) => request.accept().end(data).resume());
  const session = new Tunnel(near);
  const exchange = async () => (await buffer((await session.open({})).stream.end(data))).length;
  expect(await Promise.all([exchange(), exchange()])).toEqual([data.length, data.length]);
  session.close();
});

test('connections/independent-streams: readers that have stopped take little memory, and delay no other stream', async () => {
  const data = Buffer.alloc(2 * limits.tunnelWindowBytes);
  const [near, far] = duplexPair();
  serveTunnel(far, (request) => request.accept().end(data).resume());
  const session = new Tunnel(near);
  const stopped = await Promise.all(Array.from({ length: 200 }, () => session.open({})));
  for (const { stream } of stopped) stream.write(data);
  const { stream } = await session.open({});
  expect((await buffer(stream.end())).length).toBe(data.length);
  const unreadBytes = stopped.reduce((sum, one) => sum + one.stream.readableLength, 0);
  expect(unreadBytes).toBeLessThan(3 * limits.tunnelUnreadBytes);
  session.close();
});
