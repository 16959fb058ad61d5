import { once } from 'node:events';
import { Agent } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { Duplex } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { openWebSocket } from './web-socket.ts';

const countTimers = () =>
  process.getActiveResourcesInfo().filter((one) => one === 'Timeout').length;

test.each([
  ['opened', true],
  ['refused', false],
])(
  'no timeout remains if a socket is %s before its request counts as sent',
  async (key, accepts) => {
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0, verifyClient: () => accepts });
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const tcp = connect(port, '127.0.0.1');
    onTestFinished(() => {
      tcp.destroy();
      server.close();
    });
    const unconfirmed: (() => void)[] = [];
    const socket = new Duplex({
      read: () => undefined,
      write(chunk, _encoding, confirm) {
        tcp.write(chunk);
        unconfirmed.push(confirm);
      },
    });
    tcp.on('data', (chunk) => socket.push(chunk));
    const agent = Object.assign(new Agent(), { createConnection: () => socket });
    const { signal } = new AbortController();
    const request = { agent, signal, token: 'secret', connectMs: 5_000, answerMs: 30_000 };

    const outcome = await openWebSocket(new URL(`ws://127.0.0.1:${port}`), request, () => null);
    expect(outcome).toHaveProperty(key);
    const before = countTimers();
    for (const confirm of unconfirmed) confirm();
    await new Promise(process.nextTick);
    expect(countTimers()).toBe(before);
  },
);
