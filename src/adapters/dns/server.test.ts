/** The DNS server on real sockets, with clients that behave badly. */
import { execFile } from 'node:child_process';
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { promisify } from 'node:util';
import { decode, encode, streamDecode, streamEncode } from 'dns-packet';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { emptyResponse } from './records.ts';
import { DnsServer } from './server.ts';
import type { DnsResponse } from './wire.ts';

const HOST = '127.0.0.1';
/** Node.js has no raw sockets. Arguments: the address, the port, and the content in hex. */
const SEND_FROM_PORT_0 = `
import socket, struct, sys
host, port, content = sys.argv[1], int(sys.argv[2]), bytes.fromhex(sys.argv[3])
header = struct.pack('!4H', 0, port, 8 + len(content), 0)
raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
raw.sendto(header + content, (host, 0))`;
const NAME = 'web.edge.example.org';

let clock: VirtualClock;
let server: DnsServer;
let port = 0;
let client: UdpSocket;
let problems: string[];
let answerOf: (name: string) => Promise<DnsResponse>;

beforeEach(async () => {
  clock = new VirtualClock();
  problems = [];
  answerOf = () => Promise.resolve(emptyResponse('NXDOMAIN'));
  const zone = { answer: ({ name }: { readonly name: string }) => answerOf(name) };
  const onProblem = (problem: string) => void problems.push(problem);
  server = new DnsServer({ clock: clock as Clock, zone, onProblem }, { host: HOST, port: 0 });
  port = await server.open();
  client = createSocket('udp4');
  client.bind(0, HOST);
  await once(client, 'listening');
});
afterEach(async () => {
  client.close();
  await server.close();
});

const question = (id: number, name = NAME) =>
  encode({ type: 'query', id, questions: [{ type: 'A', name, class: 'IN' }] });

const ask = (id: number, name?: string) => client.send(question(id, name), port, HOST);

async function received() {
  const [bytes] = (await once(client, 'message')) as [Buffer];
  return decode(bytes);
}

async function connected(): Promise<Socket> {
  const socket = connect(port, HOST);
  socket.on('error', () => undefined);
  await once(socket, 'connect');
  return socket;
}

test.each([
  ['a port in use', HOST, 'port_in_use'],
  ['an address of another machine', '192.0.2.1', 'cannot_listen'],
])('%s is refused with a reason', async (_, host, code) => {
  const zone = { answer: () => emptyResponse('REFUSED') };
  const second = new DnsServer({ clock, zone, onProblem: () => undefined }, { host, port });
  await expect(second.open()).rejects.toMatchObject({ code });
});

test('an answer that fails is SERVFAIL, and the next one comes', async () => {
  answerOf = (name) =>
    name === NAME
      ? Promise.reject(new Error('no leader'))
      : Promise.resolve(emptyResponse('REFUSED'));
  ask(1);
  expect((await received()).flags).toBe(2);
  expect(problems).toEqual(['cannot answer a DNS query: Error: no leader']);
  ask(2, 'db.edge.example.org');
  expect(await received()).toMatchObject({ id: 2, flags: 5 });
});

test('a question from port 0 is ignored, because no answer can reach it', async () => {
  const [host, to, content] = [HOST, String(port), question(1).toString('hex')];
  await promisify(execFile)('python3', ['-c', SEND_FROM_PORT_0, host, to, content]);
  ask(2);
  expect((await received()).id).toBe(2);
});

test('an answer that comes after the server has closed is dropped', async () => {
  const events = new EventEmitter();
  const answered = once(events, 'answer').then(() => emptyResponse('NXDOMAIN'));
  const answer = () => {
    events.emit('question');
    return answered;
  };
  const second = new DnsServer(
    { clock, zone: { answer }, onProblem: () => undefined },
    { host: HOST, port: 0 },
  );
  const asked = once(events, 'question');
  client.send(question(1), await second.open(), HOST);
  await asked;
  await second.close();
  events.emit('answer');
  // A rejection without a catch would fail the test run.
  await new Promise((resolve) => setImmediate(resolve));
});

test('a network that asks too much has to use TCP, and then gets no answer', async () => {
  const answers: boolean[] = [];
  const isDone = new Promise<void>((resolve) =>
    client.on('message', (bytes) => {
      const { id, flag_tc: isCut } = decode(bytes);
      if (id === 9_999) resolve();
      else answers.push(isCut);
    }),
  );
  const count = limits.dnsQueriesPerNetwork;
  // The socket of the server has room for some hundred packets, so they come in small groups.
  for (let id = 0; id < 3 * count; id++) {
    ask(id);
    if (id % 20 === 19) await new Promise((resolve) => setImmediate(resolve));
  }
  clock.advance(1_000);
  ask(9_999);
  await isDone;
  expect(answers.filter((isCut) => !isCut)).toHaveLength(count);
  expect(answers.filter((isCut) => isCut)).toHaveLength(count);
});

test('a flood from one network leaves the shared limit to the others', async () => {
  for (let id = 0; id < 2 * limits.dnsQueries; id++) {
    ask(id);
    if (id % 20 === 19) await new Promise((resolve) => setImmediate(resolve));
  }
  const other = createSocket('udp4').bind(0, '127.0.1.1');
  other.send(question(7), port, HOST);
  const [answer] = await once(other, 'message');
  other.close();
  expect(decode(answer)).toMatchObject({ id: 7, flag_tc: false });
});

test('over TCP, questions are answered in their order, also in pieces', async () => {
  const socket = await connected();
  const both = Buffer.concat([1, 2].map((id) => streamEncode(decode(question(id)))));
  socket.write(both.subarray(0, 1));
  socket.write(both.subarray(1, 50));
  socket.end(both.subarray(50)); // it still reads
  let answers = Buffer.alloc(0);
  for await (const chunk of socket) answers = Buffer.concat([answers, chunk as Buffer]);
  const length = 2 + answers.readUInt16BE(0);
  expect(streamDecode(answers.subarray(0, length)).id).toBe(1);
  expect(streamDecode(answers.subarray(length)).id).toBe(2);
});

test.each([
  ['too long', Buffer.of(0xff, 0xff, 1, 2, 3)],
  ['an answer', Buffer.concat([Buffer.of(0, 12, 0, 0, 0x80), Buffer.alloc(9)])],
])('a TCP client that sends a message that is %s is disconnected', async (_, bytes) => {
  const socket = await connected();
  socket.write(bytes);
  socket.resume();
  await once(socket, 'end');
  socket.destroy();
});

test('connections are limited in number and in time', async () => {
  const open = await Promise.all(
    Array.from({ length: limits.dnsConnectionsPerAddress }, () => connected()),
  );
  const refused = connect(port, HOST);
  refused.on('error', () => undefined).resume();
  await once(refused, 'close');
  expect(problems).toEqual(['too many DNS connections']);
  const neighbour = connect({ port, host: HOST, localAddress: '127.0.0.2' });
  neighbour.end(streamEncode(decode(question(7))));
  expect(streamDecode(Buffer.concat(await neighbour.toArray())).id).toBe(7);
  const closed = Promise.all(open.map((socket) => once(socket.resume(), 'close')));
  clock.advance(limits.dnsConnectionMs);
  await closed;
  (await connected()).destroy();
});
