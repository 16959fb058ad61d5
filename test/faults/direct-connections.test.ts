/**
 * The paths between two nodes (ADR 0040), with default flags. The site ulm has its
 * orchestrator and three nodes on one LAN behind NAT. The node `cloud` is below the root.
 */
import { execFile } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { chmod, mkdir } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { Network } from '../rig/network.ts';

const SETTLED_MS = 40_000;
const resources = { cpu: 0.1, memory: '256Mi' };
const ECHO = `require('net').createServer({ allowHalfOpen: true }, (socket) =>
  socket.on('error', () => {}).pipe(socket)).listen(process.env.PORT, '127.0.0.1')`;
/** Lets the test connect as this instance, through a Unix socket for each used service. */
const CLIENT = `const net = require('net');
for (const service of process.argv.slice(1)) {
  const path = process.env.SOCKETS + '/' + service;
  require('fs').rmSync(path, { force: true });
  net.createServer({ allowHalfOpen: true }, (test) => {
    const used = net.connect({ host: service, port: 5432, allowHalfOpen: true });
    test.on('error', () => used.destroy()).pipe(used).on('error', () => test.destroy()).pipe(test);
  }).listen(path);
}`;

let network: Network;
let fleet: Deployment;

const dial = (service: string) =>
  connect(join(fleet.directory, 'sockets', service)).on('error', () => undefined);

async function echoes(service: string, bytes = Buffer.from('hello')): Promise<boolean> {
  const echoed = await buffer(dial(service).end(bytes)).catch(() => Buffer.alloc(0));
  const [sent, received] = [bytes, echoed].map((one) =>
    createHash('sha1').update(one).digest('hex'),
  );
  return sent === received;
}

async function runOn(name: string, ...words: string[]): Promise<string> {
  const [program = '', ...prefix] = must(fleet.node(name).place, name).command;
  return (await promisify(execFile)(program, [...prefix, ...words])).stdout;
}

const listensAt = async (name: string) =>
  (await runOn(name, 'ss', '-Hltn', 'sport = 7444')).split(/\s+/)[3] ?? 'nowhere';

function untilWay(service: string, way: string): Promise<unknown> {
  const isUsed = async () =>
    (await echoes(service)) &&
    (await fleet.api('ulm').connectionsOf('ulm-2')).some(
      (view) => view.service === service && view.way === way,
    );
  return fleet.until(`the way to ${service} is ${way}`, isUsed, SETTLED_MS);
}

beforeAll(async () => {
  network = await Network.open();
  const add = (name: string) =>
    name.startsWith('ulm') ? network.addBehind('router', name) : network.add(name);
  fleet = await startDeployment({ clusters: { ulm: 3 }, network: { add } });
  await fleet.addNode('cloud', 'root');
  await mkdir(join(fleet.directory, 'sockets'));
  await chmod(join(fleet.directory, 'sockets'), 0o777);
  for (const [service, node] of Object.entries({ db: 'ulm-1', cache: 'ulm-3', far: 'cloud' })) {
    const command = [process.execPath, '-e', ECHO];
    const ports = [{ reach: 'services' as const }];
    const disconnect = { lostAfter: '1h' };
    await fleet.apply('root', service, {
      command,
      resources,
      ports,
      disconnect,
      placement: { node },
    });
    await fleet.running('root', service, 1, SETTLED_MS);
  }
}, 240_000);

afterAll(async () => {
  await fleet?.abandon();
  await network?.close();
});

test('connections/listen-only-when-used: a node listens on its private address once another needs it', async () => {
  expect(await listensAt('ulm-1')).toBe('nowhere');
  const used = ['db', 'cache', 'far'];
  await fleet.apply('root', 'till', {
    command: [process.execPath, '-e', CLIENT, ...used],
    env: { SOCKETS: join(fleet.directory, 'sockets') },
    uses: used.map((service) => ({ service })),
    placement: { node: 'ulm-2' },
    disconnect: { lostAfter: '1h' },
    resources,
  });
  await untilWay('db', 'direct');
  expect(await Promise.all(['ulm-1', 'ulm-2', 'cloud'].map(listensAt))).toEqual([
    `${fleet.node('ulm-1').place?.address}:7444`,
    'nowhere',
    'nowhere',
  ]);
});

test('an unauthenticated client on the LAN gets nothing from the port', async () => {
  const script = `const to = { host: '${fleet.node('ulm-1').place?.address}', port: 7444 };
    for (const socket of [require('tls').connect({ ...to, rejectUnauthorized: false }), require('net').connect(to)])
      socket.on('error', () => {}).on('data', (bytes) => socket.encrypted && console.log(bytes))
        .write(require('crypto').randomBytes(100000));`;
  expect(await runOn('ulm-3', process.execPath, '-e', script)).toBe('');
  await untilWay('db', 'direct');
});

test('a large transfer to another site arrives intact, and each link adds a bypass', async () => {
  await untilWay('far', 'relayed');
  // Unlike a tunnel, a bypass starts with bytes that are not TLS.
  const rule = 'tcp flags & psh != 0 @ih,0,56 0x74656e6472696c counter';
  const names = ['ulm-2', 'ulm', 'cloud'];
  const table = `table inet seen { chain out { type filter hook output priority 0; ${rule}; }; }`;
  for (const name of names) await runOn(name, 'nft', table);
  const data = randomBytes(16 * 1024 * 1024);
  const hasBypasses = async () => {
    expect(await echoes('far', data)).toBe(true);
    const tables = await Promise.all(
      names.map((name) => runOn(name, 'nft', 'list table inet seen')),
    );
    return tables.every((one) => /counter packets [1-9]/.test(one));
  };
  await fleet.until('all links have a bypass', hasBypasses, 100_000);
});

test('services that have never connected find each other after a power cut without the orchestrator', async () => {
  await network.cut(['router']);
  await Promise.all(['ulm', 'ulm-2', 'ulm-3'].map((name) => fleet.node(name).powerCut()));
  // A machine without power refuses no connection.
  const heal = await network.dropFrom('ulm', '192.168.1.0/24');
  await Promise.all(['ulm-2', 'ulm-3'].map((name) => fleet.node(name).start()));
  await fleet.until('the till reaches the cache', () => echoes('cache'), SETTLED_MS);
  expect(await echoes('db')).toBe(true);
  await heal();
  await network.heal();
  await fleet.node('ulm').start();
});

test('--peer-public opens the port on all addresses', async () => {
  await fleet.node('ulm-3').stop();
  await fleet.node('ulm-3').start(['--peer-public']);
  const isOpen = async () => /^(\*|0\.0\.0\.0|\[::\]):7444$/.test(await listensAt('ulm-3'));
  await fleet.until('the port is open on all addresses', isOpen, SETTLED_MS);
});

test('--peer-port 0 keeps the port closed, and connections take the relay', async () => {
  await fleet.node('ulm-3').stop();
  await fleet.node('ulm-3').start(['--peer-port', '0']);
  await untilWay('cache', 'relayed');
  expect(await listensAt('ulm-3')).toBe('nowhere');
});

test('connections/revoke-on-removal: a removed node loses its ticket and its connections', async () => {
  await untilWay('db', 'direct');
  const held = dial('db');
  held.write('hello');
  await fleet.until('the connection works', () => held.read() !== null, SETTLED_MS);
  // Like a stolen box, the node never hears of its removal.
  await network.dropFrom('ulm-2', must(fleet.node('ulm').place, 'ulm').address);
  const removal = await fleet.cli('--context', 'ulm', 'node', 'remove', 'ulm-2');
  expect(removal).toMatchObject({ exitCode: 0 });
  held.resume();
  await fleet.until('the connection has closed', () => held.destroyed, SETTLED_MS);
  await fleet.until(
    'the port has closed',
    async () => (await listensAt('ulm-1')) === 'nowhere',
    SETTLED_MS,
  );
  expect(await echoes('db')).toBe(false);
});
