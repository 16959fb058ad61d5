import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect, createServer as createListener } from 'node:net';
import { Duplex, duplexPair } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { KEY, SERVICE } from '../../core/model/messages/connections.ts';
import { encodeHeader, FRAME, type FrameType } from './frames.ts';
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

function frame(type: FrameType, stream: number, payload: string | Buffer = ''): Buffer {
  return Buffer.concat([encodeHeader(type, stream, payload.length), Buffer.from(payload)]);
}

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
    const frames = [frame(FRAME.open, 1, '{}'), frame(FRAME.data, 1, 'x'), frame(FRAME.reset, 1)];
    near.write(Buffer.concat(frames));
    await answered;
    near.destroy();
  }
});

test('frames may be split at any byte', async () => {
  const [near, far] = duplexPair();
  const received = new Promise((resolve) =>
    serveTunnel(far, (request) => resolve(Promise.all([request.headers, text(request.accept())]))),
  );
  const headers = '{"a":"b","number":1}';
  const frames = [
    frame(FRAME.open, 1, headers),
    frame(FRAME.data, 1, 'hello'),
    frame(FRAME.end, 1),
  ];
  for (const byte of Buffer.concat(frames)) near.write(Buffer.of(byte));
  expect(await received).toEqual([{ a: 'b' }, 'hello']);
  far.destroy();
});

test.each([
  ['is not a frame', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
  ['has oversized headers', encodeHeader(FRAME.open, 1, limits.tunnelHeaderBytes + 1)],
  ['has oversized data', encodeHeader(FRAME.data, 1, limits.tunnelWindowBytes + 1)],
  [
    'opens and resets streams without a pause',
    Buffer.alloc(
      60 * limits.tunnelStreams,
      Buffer.concat([frame(FRAME.open, 1, '{}'), frame(FRAME.reset, 1)]),
    ),
  ],
  ['sends pings and reads nothing', Buffer.alloc(18_000_000, frame(FRAME.ping, 0))],
])('the tunnel closes if the input %s', async (_, input) => {
  const [near, far] = duplexPair();
  serveTunnel(far, () => undefined);
  near.write(input);
  await once(far, 'close');
});

test('a client that ignores the windows cannot fill the memory', async () => {
  const [near, far] = duplexPair();
  const streams: Duplex[] = [];
  serveTunnel(far, (request) => streams.push(request.accept()));
  const megabyte = Buffer.alloc(1024 * 1024);
  for (let id = 1; id <= 60; id += 1) {
    near.resume().write(frame(FRAME.open, id, '{}'));
    for (let sent = 0; sent < (id === 1 ? 5 : 3); sent += 1)
      near.write(frame(FRAME.data, id, megabyte));
  }
  await new Promise((resolve) => near.write(frame(FRAME.ping, 0), resolve));
  const kept = streams.filter(({ destroyed }) => !destroyed);
  expect([streams.length, kept.includes(streams[0] as Duplex)]).toEqual([60, false]);
  expect(kept.reduce((sum, one) => sum + one.readableLength, 0)).toBeLessThan(
    5 * limits.tunnelUnreadBytes,
  );
  far.destroy();
});

test('a client cannot fill the memory with frames of one byte', async () => {
  const [near, far] = duplexPair();
  const streams: Duplex[] = [];
  serveTunnel(far, (request) => streams.push(request.accept()));
  near.resume().write(frame(FRAME.open, 1, '{}'));
  const frames = Buffer.concat(Array(10_000).fill(frame(FRAME.data, 1, 'x')));
  for (let sent = 0; sent < 70; sent += 1) near.write(frames);
  await new Promise((resolve) => near.write(frame(FRAME.ping, 0), resolve));
  expect(streams).toMatchObject([{ destroyed: true }]);
  far.destroy();
});

test('a client that resets its requests cannot exceed the limit on streams', async () => {
  const [near, far] = duplexPair();
  let requests = 0;
  serveTunnel(far, () => requests++);
  const pairs = Array.from({ length: limits.tunnelStreams + 10 }, (_, at) =>
    Buffer.concat([frame(FRAME.open, at + 1, '{}'), frame(FRAME.reset, at + 1)]),
  );
  await new Promise((resolve) => near.resume().write(Buffer.concat(pairs), resolve));
  expect(requests).toBe(limits.tunnelStreams);
  far.destroy();
});

test('a stream that is reset together with its response does not open', async () => {
  const [near, far] = duplexPair();
  serveTunnel(far, (request) => request.accept().destroy(new Error('gone')));
  const client = new Tunnel(near);
  await expect(client.open({})).rejects.toMatchObject({ code: 'unreachable' });
  client.close();
});

test('a writer learns of a broken tunnel, even after the other direction has ended', async () => {
  const [near, far] = await socketPair();
  serveTunnel(far, (request) => request.accept().end('hello').resume());
  const { stream } = await new Tunnel(near).open({});
  await once(stream.resume(), 'end');
  far.destroy();
  await once(stream, 'error');
});

test('oversized headers fail only their own stream', async () => {
  const large = { [KEY]: 'x'.repeat(limits.tunnelHeaderBytes) };
  const [near, far] = duplexPair();
  serveTunnel(far, (request) => request.accept(request.headers[SERVICE] ? large : {}));
  const client = new Tunnel(near);
  await expect(client.open(large)).rejects.toMatchObject({ code: 'too_large' });
  await expect(client.open({ [SERVICE]: 'x' })).rejects.toMatchObject({ code: 'unreachable' });
  await client.open({});
  client.close();
});

test('a stream that closes with unsent data does not look complete', async () => {
  const [near, far] = duplexPair();
  serveTunnel(far, (request) => {
    const stream = request.accept();
    stream.once('data', () => stream.end('the answer').destroy());
  });
  const client = new Tunnel(near);
  const { stream } = await client.open({});
  await expect(text(stream.end('?'))).rejects.toThrow('reset');
  client.close();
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
  const session = new Tunnel(near);
  const opening = session.open({});
  far.write(frame(FRAME.refuse, 1, '%'));
  await expect(opening).rejects.toMatchObject({ code: 'unavailable' });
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
