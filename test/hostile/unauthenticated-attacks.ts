/** Attacks that need no certificate, only access to the port. */

import { once } from 'node:events';
import { request } from 'node:https';
import { connect as connectPlain, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { limits } from '../../src/core/base/limits/limits.ts';
import { flipped, integerBetween, Prng } from '../../src/core/base/prng.ts';
import type { AttackRun } from './attacker.ts';

/** One attempt on one connection; the next one follows at once. */
export type AttackAttempt = (index: number) => Promise<void>;

/** Several addresses of loopback, as if several machines attacked. */
const ADDRESSES = 9;
const PATIENCE_MS = 1_000;

const attacks = {
  'refused requests': refusedRequests,
  'join bodies': joinBodies,
  'idle connections': idleConnections,
  'slow requests': slowRequests,
  churn,
  pipelining,
  'mutated requests': mutatedRequests,
  'mutated handshakes': mutatedHandshakes,
};
export type UnauthenticatedAttack = keyof typeof attacks;

export function unauthenticatedAttempt(run: AttackRun): AttackAttempt | null {
  return Object.hasOwn(attacks, run.attack)
    ? attacks[run.attack as UnauthenticatedAttack](run)
    : null;
}

const addressOf = (index: number) => `127.0.1.${1 + (index % ADDRESSES)}`;

/** Creating a context for each connection would cost the attacker more than the handshake. */
const secureContext = createSecureContext();

async function dial({ port }: AttackRun, index: number): Promise<TLSSocket> {
  const options = {
    host: '127.0.0.1',
    port,
    localAddress: addressOf(index),
    rejectUnauthorized: false,
    secureContext,
  };
  const socket = connect(options);
  socket.on('error', () => socket.destroy());
  await Promise.race([once(socket, 'secureConnect'), once(socket, 'close')]);
  return socket;
}

const closed = (socket: Socket) => (socket.destroyed ? Promise.resolve() : once(socket, 'close'));

/** Bodies with as many errors as fit. Every second one has a megabyte. */
function joinBodies(run: AttackRun): AttackAttempt {
  const unknown = (count: number) =>
    `{${Array.from({ length: count }, (_, i) => `"${String(i).padStart(5, '0')}":1`).join(',')}}`;
  const bodies = [
    unknown(95_000),
    unknown(2_900),
    `[${'['.repeat(30_000)}`,
    `{"token":${'['.repeat(15_000)}${']'.repeat(15_000)}}`,
  ];
  return (index) =>
    new Promise((resolve) => {
      const headers = { 'content-type': 'application/json' };
      const sent = request(
        {
          host: '127.0.0.1',
          port: run.port,
          path: '/v1/join',
          method: 'POST',
          headers,
          rejectUnauthorized: false,
          agent: false,
        },
        (response) => {
          run.count(`answered ${response.statusCode}`);
          response.resume();
          response.once('close', () => sent.destroy());
        },
      );
      sent.on('error', () => run.count('cut off'));
      sent.once('close', () => resolve());
      sent.end(bodies[index % 2 ? index % bodies.length : 0]);
    });
}

/**
 * A few send just enough to stay connected. The others send nothing, which costs the attacker
 * least, and connect again some time after they are cut off.
 */
function idleConnections(run: AttackRun): AttackAttempt {
  return async (index) => {
    const isSilent = index % 8 !== 0;
    const socket = isSilent
      ? connectPlain({ host: '127.0.0.1', port: run.port, localAddress: addressOf(index) })
      : await dial(run, index);
    socket.on('error', () => socket.destroy());
    run.count('connections');
    socket.resume();
    const end = closed(socket);
    while (!run.isOver() && !socket.destroyed) {
      if (!isSilent) socket.write('GET /v1/health HTTP/1.1\r\nHost: x\r\n\r\n');
      await Promise.race([end, delay(4_000)]);
    }
    socket.destroy();
    if (!run.isOver()) await delay(PATIENCE_MS);
  };
}

function slowRequests(run: AttackRun): AttackAttempt {
  return async (index) => {
    const socket = await dial(run, index);
    run.count('connections');
    socket.resume();
    socket.write(
      index % 2
        ? 'GET /v1/status HTTP/1.1\r\nX: '
        : 'POST /v1/join HTTP/1.1\r\nHost: x\r\nContent-Length: 30000\r\n\r\n',
    );
    const end = closed(socket);
    while (!run.isOver() && !socket.destroyed) {
      socket.write('x');
      await Promise.race([end, delay(500)]);
    }
    socket.destroy();
  };
}

function churn(run: AttackRun): AttackAttempt {
  return async (index) => {
    const socket = await dial(run, index);
    run.count('connections');
    socket.destroy();
  };
}

/** Sends requests on one connection without reading the answers. */
function pipelining(run: AttackRun): AttackAttempt {
  const many = 'GET /v1/status HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(1_600);
  return async (index) => {
    const socket = await dial(run, index);
    run.count('connections');
    const end = closed(socket);
    while (!run.isOver() && !socket.destroyed) {
      if (!socket.write(many)) await Promise.race([once(socket, 'drain'), end, delay(PATIENCE_MS)]);
    }
    socket.destroy();
  };
}

/** With a wrong token, without permission, and above the rate limit. Counts answers by status. */
function refusedRequests(run: AttackRun): AttackAttempt {
  const { token = '' } = run;
  const wrongToken = token.slice(0, -8) + (token.endsWith('a'.repeat(8)) ? 'b' : 'a').repeat(8);
  const heads = [
    ['DELETE /v1/services/web', wrongToken],
    ['POST /v1/nodes/a/cordon', token],
    ['GET /v1/services', token],
  ].map(([line, text]) => `${line} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${text}\r\n\r\n`);
  const atOnce = limits.pipelinedRequests / 2;
  let left = run.requests ?? 0;
  return async (index) => {
    const socket = await dial(run, index);
    const send = () => socket.write(String(heads[index % heads.length]).repeat(atOnce));
    let open = atOnce;
    socket.on('data', (data: Buffer) => {
      for (const [, status = ''] of data.toString().matchAll(/HTTP\/1\.1 (\d{3})/g)) {
        run.count(status);
        open -= 1;
        left -= 1;
      }
      if (open > 0) return;
      open = atOnce;
      if (left > 0) send();
      else socket.destroy();
    });
    send();
    await closed(socket);
    if (left <= 0) run.end();
  };
}

const REQUESTS = [
  'GET /v1/status HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer tdl1.x\r\n\r\n',
  'POST /v1/join HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 13\r\n\r\n{"token":"x"}',
  'POST /v1/join HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n',
  'GET /mqtt HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n',
  'GET /peer HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n',
].map((text) => Buffer.from(text));

function mutatedRequests(run: AttackRun): AttackAttempt {
  const random = new Prng(1);
  return async (index) => {
    const socket = await dial(run, index);
    run.count('requests');
    socket.once('data', () => socket.destroy());
    socket.end(mutated(REQUESTS[index % REQUESTS.length] as Buffer, random));
    await Promise.race([closed(socket), delay(PATIENCE_MS)]);
    socket.destroy();
  };
}

function mutated(bytes: Uint8Array, random: Prng): Uint8Array {
  let other = bytes;
  for (let changes = integerBetween(random, 1, 5); changes > 0; changes--)
    other = flipped(other, random);
  return other;
}

function mutatedHandshakes(run: AttackRun): AttackAttempt {
  const random = new Prng(2);
  const honest = clientHello();
  return async () => {
    const socket = connectPlain(run.port, '127.0.0.1');
    socket.on('error', () => socket.destroy());
    run.count('handshakes');
    socket.once('data', () => socket.destroy());
    socket.end(mutated(await honest, random));
    await Promise.race([closed(socket), delay(PATIENCE_MS)]);
    socket.destroy();
  };
}

/** The first bytes of an honest client. */
async function clientHello(): Promise<Buffer> {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as { readonly port: number };
  const client = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  client.on('error', () => client.destroy());
  const [socket] = (await once(server, 'connection')) as [Socket];
  const [bytes] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  server.close();
  return bytes;
}
