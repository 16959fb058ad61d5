/**
 * Connections of services between two sites behind NAT, while instances, links and leaders fail
 * (ADR 0040). The root and garching have three replicas. The client runs on garching-2. It reaches
 * garching-1 directly, and the nodes of milan over three orchestrators.
 */
import { chmod, mkdir, readFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { limits } from '../../../src/core/base/limits/limits.ts';
import type { InstanceView } from '../../../src/core/model/views/views.ts';
import type { Deployment, ProcessSpec } from '../../rig/deployment.ts';
import { Group, startGroup } from '../../rig/group.ts';
import { Network } from '../../rig/network.ts';

const RECORDING = join(import.meta.dirname, '../../rig/recording-tendril.mjs');
/** In the first message of TLS between two nodes: the offer of TLS 1.3 alone (RFC 8446, 4.2.1). */
const NODES_HELLO = '\x00\x2b\x00\x03\x02\x03\x04';
const SETTLED_MS = 40_000;
const NODES = ['garching-1', 'milan-1', 'milan-2'];

/** Answers with its node, and with what it has received. It ends with its last connection. */
const SERVER = `
const server = require('node:net').createServer((socket) => {
  socket.on('error', () => {}).on('data', (data) => socket.write(process.env.NODE + ' ' + data));
}).listen(process.env.PORT, '127.0.0.1');
process.on('SIGTERM', () => server.close());
`;
/**
 * Lets the test connect as this instance, by a Unix socket for each used service. At the socket
 * `many`, it opens a number of connections and keeps them open. It opens 500 at a time: on a busy
 * machine, a larger burst would not be served within the timeout of a connection.
 */
const CLIENT = `
const net = require('node:net');
for (const service of ['db', 'far']) {
  const path = process.env.SOCKETS + '/' + service;
  require('node:fs').rmSync(path, { force: true });
  net.createServer((test) => {
    const used = net.connect(5432, service);
    require('node:stream').pipeline(test, used, test, () => { test.destroy(); used.destroy(); });
  }).listen(path);
}
require('node:fs').rmSync(process.env.SOCKETS + '/many', { force: true });
net.createServer((test) => test.once('data', async (count) => {
  const sockets = [];
  test.on('close', () => sockets.forEach((socket) => socket.destroy()));
  const ask = () => new Promise((resolve) => {
    const socket = net.connect(5432, 'far');
    sockets.push(socket);
    socket.on('error', () => {}).once('data', resolve).once('close', resolve).write('hello');
  });
  await Promise.all(Array.from({ length: 500 }, async () => {
    while (sockets.length < Number(count)) await ask();
  }));
  test.write(sockets.filter((one) => one.bytesRead > 0 && !one.destroyed).length + ' answers');
})).listen(process.env.SOCKETS + '/many');
`;

let network: Network;
let site: Deployment;
let root: Group;
let garching: Group;
let sockets: string;

class Connection {
  readonly #socket: Socket;
  /** Of the instance that has answered first. */
  node = '';

  constructor(service: string) {
    this.#socket = connect(join(sockets, service)).on('error', () => undefined);
  }

  /** One attempt. Rejects if it fails. */
  static async open(service: string): Promise<Connection> {
    const connection = new Connection(service);
    [connection.node = ''] = (await connection.ask('hello')).split(' ');
    if (connection.node === '') throw new Error(`no connection with ${service}`);
    return connection;
  }

  /** Empty if the connection has ended. */
  ask(question: string): Promise<string> {
    const socket = this.#socket;
    if (socket.destroyed) return Promise.resolve('');
    socket.write(question);
    return new Promise((resolve) => {
      socket.once('data', (answer) => resolve(String(answer))).once('close', () => resolve(''));
    });
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** The nodes that answer so many attempts. Rejects if one attempt fails. */
async function attempt(service: string, count: number): Promise<ReadonlySet<string>> {
  const nodes = new Set<string>();
  for (let done = 0; done < count; done += 1) {
    const connection = await Connection.open(service);
    nodes.add(connection.node);
    connection.close();
  }
  return nodes;
}

/** One connection with each instance of db. The result lists the nodes that still answer. */
async function holdConnections(): Promise<() => Promise<readonly string[]>> {
  const held = new Map<string, Connection>();
  const holdNext = async () => {
    const connection = await Connection.open('db');
    held.get(connection.node)?.close();
    return held.set(connection.node, connection).size === NODES.length;
  };
  await site.until('each instance has a connection', holdNext, SETTLED_MS);
  return async () => {
    const answers = await Promise.all(NODES.map((node) => held.get(node)?.ask('still there?')));
    for (const connection of held.values()) connection.close();
    return NODES.filter((_, at) => answers[at] !== '');
  };
}

async function untilWays(...wanted: readonly string[]): Promise<void> {
  const areUsed = async () => {
    await attempt('db', NODES.length);
    const views = await site.api('garching').connectionsOf('garching-2');
    const ways = views.flatMap(({ service, way }) => (service === 'db' ? way : []));
    return ways.sort().join() === wanted.join();
  };
  await site.until(`the ways are ${wanted.join(', ')}`, areUsed, SETTLED_MS);
}

const server: ProcessSpec = {
  command: [process.execPath, '-e', SERVER],
  env: { NODE: `\${node.name}` },
  ports: [{ name: 'sql', protocol: 'tcp', reach: 'services' }],
  resources: { cpu: 0.1, memory: '512Mi' },
  stopGrace: '1m',
};

beforeAll(async () => {
  network = await Network.open();
  const add = (name: string) => {
    const [, router] = /^(garching|milan)/.exec(name) ?? [];
    return router ? network.addBehind(`${router}-router`, name) : network.add(name);
  };
  root = await startGroup({
    voters: 3,
    clusters: { garching: 2, milan: 2 },
    network: { add },
    flags: (name) => (NODES.includes(name) ? ['--label', 'db=yes'] : []),
    program: (name) => (/-\d$/.test(name) ? undefined : RECORDING),
  });
  site = root.site;
  garching = new Group(site, 'garching');
  await garching.open();
  for (const name of ['garching-b', 'garching-c']) await garching.join(name, 'voter');
  for (const router of ['garching-router', 'milan-router'])
    for (const replica of root.names) await network.setDelay(router, replica, 10);
  // A site notices only with its next heartbeat that the root's leader is cut off.
  for (const name of ['garching', 'milan'])
    await site.api('root').setReportInterval('cluster', name, 1_000);
  sockets = join(site.directory, 'sockets');
  await mkdir(sockets);
  await chmod(sockets, 0o777);
  const placement = { labels: { db: 'yes' } };
  await site.apply('root', 'db', { ...server, replicas: 'per-node', placement });
  await site.apply('root', 'far', { ...server, placement: { cluster: 'milan' } });
  await site.apply('root', 'client', {
    command: [process.execPath, '-e', CLIENT],
    env: { SOCKETS: sockets },
    uses: [{ service: 'db', choose: 'round-robin', scope: 'anywhere' }, { service: 'far' }],
    placement: { node: 'garching-2' },
    resources: { cpu: 0.1, memory: '512Mi' },
  });
  for (const [service, count] of [
    ['db', 2],
    ['far', 1],
    ['client', 1],
  ] as const)
    await site.running('root', service, count, SETTLED_MS);
  await site.until('the client listens', () => attempt('far', 1).catch(() => null), SETTLED_MS);
}, 240_000);

afterAll(async () => {
  await site?.abandon();
  await network?.close();
});

test('nodes of one network connect directly, and others over their orchestrators', async () => {
  await untilWays('direct', 'relayed', 'relayed');
});

test('connections/opaque-to-relays: what orchestrators pass on shows nothing of the payload', async () => {
  const connection = await Connection.open('far');
  expect(await connection.ask('a secret recipe')).toContain('a secret recipe');
  connection.close();
  for (const name of [await root.leader(), await garching.leader(), 'milan']) {
    const recording = await readFile(`${site.node(name).directory}.recording`, 'latin1');
    expect([recording.includes(NODES_HELLO), recording.includes('recipe')]).toEqual([true, false]);
  }
});

test('an instance that is killed takes only its own connections', async () => {
  const answering = await holdConnections();
  site.node('milan-1').killInstances();
  await attempt('db', 6);
  await site.until('far runs', () => attempt('far', 1).catch(() => null), SETTLED_MS);
  expect(await answering()).toEqual(['garching-1', 'milan-2']);
});

test.each([
  ['is moved', ({ id }: InstanceView) => ['migrate', id]],
  ['is on a drained node', ({ node }: InstanceView) => ['node', 'drain', node]],
])('an instance that %s keeps its connections, and gets no new ones', async (_, command) => {
  const old = await Connection.open('far');
  const instances = await site.api('milan').instances();
  const instance = instances.find(({ id, node }) => id.startsWith('far-') && node === old.node);
  const run = await site.cli('--context', 'milan', ...command(must(instance, 'an instance')));
  expect(run).toMatchObject({ exitCode: 0 });
  const hasMoved = async () => !(await attempt('far', 10)).has(old.node);
  await site.until('new connections go to its successor', hasMoved, SETTLED_MS);
  expect(await old.ask('still there?')).toContain(old.node);
  old.close();
  await site.cli('--context', 'milan', 'node', 'uncordon', old.node);
});

test('when the direct link is cut, connections go over the orchestrator until it is back', async () => {
  await untilWays('direct', 'relayed', 'relayed');
  const answering = await holdConnections();
  const client = must(site.node('garching-2').place, 'its host');
  const heal = await network.dropFrom('garching-1', client.address);
  await attempt('db', 6);
  expect(await answering()).toEqual(['milan-1', 'milan-2']);
  await untilWays('relayed', 'relayed', 'relayed');
  await heal();
  await untilWays('direct', 'relayed', 'relayed');
});

test('a site that is cut off uses its own instance, also after all of it has restarted', async () => {
  const answering = await holdConnections();
  await network.cut(['garching-router']);
  expect([...(await attempt('db', 4))]).toEqual(['garching-1']);
  expect(await answering()).toEqual(['garching-1']);
  const names = [...garching.names, 'garching-1', 'garching-2'];
  await Promise.all(names.map((name) => site.node(name).kill()));
  await Promise.all(names.map((name) => site.node(name).start()));
  expect([...(await attempt('db', 2))]).toEqual(['garching-1']);
  await network.heal();
});

test.each([
  ['the root', () => root],
  ['the cluster', () => garching],
])('the leader of %s takes only the connections that it relays', async (_, group) => {
  await untilWays('direct', 'relayed', 'relayed');
  const answering = await holdConnections();
  const leader = site.node(await group().leader());
  await leader.kill();
  await attempt('far', 3);
  expect(await answering()).toEqual(['garching-1']);
  await leader.start();
});

test('a leader whose machine is cut off does the same, although nothing closes its links', async () => {
  await untilWays('direct', 'relayed', 'relayed');
  const answering = await holdConnections();
  await network.cut([await root.leader()]);
  await attempt('far', 3);
  expect(await answering()).toEqual(['garching-1']);
  await network.heal();
});

test('ten thousand open connections are served, and disturb no other one', async () => {
  const answering = await holdConnections();
  const openOnes = async () => {
    const views = await site.api('garching').connectionsOf('garching-2');
    return views.filter(({ open, service }) => service === 'far' && open > 0);
  };
  await site.until(
    'far has no connection',
    async () => (await openOnes()).length === 0,
    SETTLED_MS,
  );
  const many = new Connection('many');
  expect(await many.ask(`${limits.serviceConnections}`)).toBe(
    `${limits.serviceConnections} answers`,
  );
  await expect(Connection.open('far')).rejects.toThrow('no connection');
  expect(await answering()).toEqual(NODES);
  many.close();
  await site.until('far answers again', () => attempt('far', 1).catch(() => null), SETTLED_MS);
});
