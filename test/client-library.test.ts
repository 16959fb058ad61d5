/** The library, against the real routes of a node's socket, and instances that misbehave. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { Agent, createServer, get, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { FollowingClient, type FollowingOptions } from '../library/tendril-client.mjs';
import { Moves } from '../library/tendril-server.mjs';
import { sendError } from '../src/io/http-responses.ts';
import { moveRoutes } from '../src/services/self-organising/node/move-routes.ts';
import { MovedUsers } from '../src/services/self-organising/node/moved-users.ts';
import { until } from './rig/until.ts';

const network = '127.0.0.0/24';

function stop(server: Server): void {
  server.close().closeAllConnections();
}

/** An instance that answers with its name, and the socket of its node. */
async function startInstance(name: string) {
  const directory = mkdtempSync(join(tmpdir(), 'tendril-'));
  const socketPath = join(directory, 'socket');
  const moved = new MovedUsers();
  const node = createServer((request, response) => {
    try {
      moveRoutes(moved).respond(name, request, response);
    } catch (error) {
      sendError(response, error);
    }
  }).listen(socketPath);
  await once(node, 'listening');
  const moves = new Moves(socketPath);
  const server = createServer((request, response) => {
    if (!moves.handle(request, response)) response.end(name);
  }).listen(0, '127.0.0.1');
  await Promise.all([once(server, 'listening'), once(moves, 'change')]);
  onTestFinished(() => {
    moves.close();
    for (const one of [server, node]) stop(one);
    rmSync(directory, { recursive: true });
  });
  const instance = { address: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const sendTo = async (...targets: (typeof instance)[]) => {
    moved.set(name, { instance, moves: targets.map((target) => ({ network, ...target })) });
    await once(moves, 'change');
  };
  await sendTo();
  return { instance, moves, node, sendTo, server, socketPath };
}

function clientOf({ port }: { port: number }, options: FollowingOptions = {}) {
  const errors: string[] = [];
  const onError = ({ message }: Error) => void errors.push(message);
  const client = new FollowingClient(`http://localhost:${port}`, { ...options, onError });
  onTestFinished(() => client.close());
  const where = async () => (await client.fetch('/')).text();
  const untilAt = (name: string) => until(name, async () => (await where()) === name, 5_000);
  const untilError = () => until('an error', () => errors.at(-1), 5_000);
  return { untilAt, untilError, where };
}

test('a program looks up one user, and watches all moves across a restart of its node', async () => {
  const { moves, node, sendTo, socketPath } = await startInstance('a');
  const target = { address: '10.0.0.1', port: 80 };
  await sendTo(target);
  const ask = async (address: string) => {
    const [response] = await once(get({ socketPath, path: `/moves/${address}` }), 'response');
    return [response.statusCode, await json(response)];
  };
  expect(await ask('::ffff:127.0.0.9')).toEqual([200, { network, ...target }]);
  expect([(await ask('10.1.1.1'))[0], (await ask('nonsense'))[0]]).toEqual([404, 400]);
  const targets = ['::ffff:127.0.0.9', '10.1.1.1', undefined].map((one) => moves.targetOf(one));
  expect(targets).toEqual([target, null, null]);
  node.closeAllConnections();
  await sendTo();
  expect(moves.targetOf('127.0.0.9')).toBeNull();
});

test('requests wait while the session is carried, and then go to the new instance', async () => {
  const [a, b] = [await startInstance('a'), await startInstance('b')];
  let during: Promise<string> | undefined;
  const client = clientOf(a.instance, {
    async carry({ from }) {
      await fetch(from);
      during = client.where();
      await fetch(from);
    },
  });
  expect(await client.where()).toBe('a');
  await a.sendTo(b.instance);
  await client.untilAt('b');
  expect(await during).toBe('b');
});

test('the client stays if the session cannot be carried', async () => {
  const [a, b] = [await startInstance('a'), await startInstance('b')];
  const client = clientOf(a.instance, { carry: () => Promise.reject(new Error('no copy')) });
  await a.sendTo(b.instance);
  expect([await client.untilError(), await client.where()]).toEqual(['no copy', 'a']);
});

test('the client stays if the target is down, or would send it back', async () => {
  const [a, b] = [await startInstance('a'), await startInstance('b')];
  await Promise.all([a.sendTo(b.instance), b.sendTo(a.instance)]);
  const first = clientOf(a.instance);
  expect(await first.untilError()).toMatch(/would send this client to another instance/);
  stop(b.server);
  const second = clientOf(a.instance);
  await second.untilError();
  expect([await first.where(), await second.where()]).toEqual(['a', 'a']);
});

test("the client returns to the service's name when its instance is gone", async () => {
  const [a, b] = [await startInstance('a'), await startInstance('b')];
  const client = clientOf(a.instance);
  await a.sendTo(b.instance);
  await client.untilAt('b');
  await a.sendTo();
  stop(b.server);
  await client.untilAt('a');
});

test('the client keeps its instance through an outage of its own network', async () => {
  const [a, b] = [await startInstance('a'), await startInstance('b')];
  const client = clientOf(a.instance);
  await a.sendTo(b.instance);
  await client.untilAt('b');
  await a.sendTo();
  for (const { server } of [a, b]) stop(server);
  await client.untilError();
  for (const { instance, server } of [b, a])
    await once(server.listen(instance.port, instance.address), 'listening');
  expect(await client.where()).toBe('b');
});

test('a waiting client does not keep a server from shutting down', async () => {
  const { instance, moves, server } = await startInstance('a');
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const wait = () =>
    get({ agent, port: instance.port, path: '/.well-known/tendril-move?wait' }, (response) =>
      response.resume().on('end', wait),
    ).on('error', () => undefined);
  wait();
  await once(server, 'request');
  let isClosed = false;
  server.close(() => (isClosed = true));
  moves.close();
  await until('the server has closed', () => isClosed, 5_000);
});
