import { execFile } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { afterEach, expect, test } from 'vitest';
import { dialUdp, listenToDatagrams } from './datagrams.ts';
import { join } from './join.ts';

const open: { close(): void }[] = [];
afterEach(() => {
  for (const one of open.splice(0)) one.close();
});

async function bound(): Promise<ReturnType<typeof createSocket>> {
  const socket = createSocket('udp4');
  open.push(socket);
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  return socket;
}

async function freeUdpPort(): Promise<number> {
  const free = await bound();
  const { port } = free.address() as AddressInfo;
  open.pop()?.close();
  return port;
}

test('each client gets the answers to its own datagrams, also to an empty one', async () => {
  const program = await bound();
  program.on('message', (datagram, { port }) => program.send(`to ${datagram}`, port, '127.0.0.1'));
  const port = await freeUdpPort();
  open.push(
    await listenToDatagrams({ host: '127.0.0.1', port }, (stream) =>
      join(stream, dialUdp((program.address() as AddressInfo).port)),
    ),
  );
  const ask = async (question: string) => {
    const client = await bound();
    client.send(question, port, '127.0.0.1');
    const [answer] = await once(client, 'message');
    return String(answer);
  };
  const long = 'x'.repeat(60_000);
  expect(await Promise.all(['a', '', long].map(ask))).toEqual(['to a', 'to ', `to ${long}`]);
});

test('answers of a program are accepted only at its own address', async () => {
  const program = await bound();
  const stream = dialUdp((program.address() as AddressInfo).port);
  stream.write(Buffer.from([0, 0]));
  const [, { port }] = await once(program, 'message');
  await new Promise((sent) => program.send('forged', port, '127.0.0.2', sent));
  program.send('real', port, '127.0.0.1');
  const [first] = await once(stream, 'data');
  stream.destroy();
  expect(String(first.subarray(2))).toBe('real');
});

/** Needs root. Containers may use raw sockets, too. */
const SEND_FROM_PORT_0 = `
import socket, struct, sys
raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
raw.sendto(struct.pack('!HHHH', 0, int(sys.argv[1]), 8, 0), ('127.0.0.1', 0))
`;

test('a datagram from port 0 is dropped, because it cannot be answered', async () => {
  const port = await freeUdpPort();
  let clients = 0;
  open.push(
    await listenToDatagrams({ host: '127.0.0.1', port }, (stream) => {
      clients += 1;
      stream.pipe(stream);
    }),
  );
  await promisify(execFile)('python3', ['-c', SEND_FROM_PORT_0, String(port)]);
  const client = await bound();
  client.send('hello', port, '127.0.0.1');
  await once(client, 'message');
  expect(clients).toBe(1);
});
