/** Two nodes with real keys, and between them an orchestrator that passes on their streams. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Certificates } from '../../../../test/rig/certificates.ts';
import { join } from '../../../adapters/streams/join.ts';
import { listenToPeers } from '../../../adapters/streams/listeners.ts';
import { type StreamRequest, serveTunnel, Tunnel } from '../../../adapters/streams/tunnel.ts';
import { systemClock as clock } from '../../../adapters/system-clock/clock.ts';
import type { ChildIdentity } from '../../../adapters/tls/dial.ts';
import { keyFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { INSTANCE, KEY, SHARED_WITH, TARGET } from '../../../core/model/messages/connections.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { MemoryDisk } from '../../../sim/memory/disk.ts';
import { MemoryStore } from '../../../sim/memory/store.ts';
import { type Directory, EMPTY_DIRECTORY } from '../core/message-fields.ts';
import { NodeConnections } from './node-connections.ts';
import { SiteDirectory } from './site-directory.ts';

const makeNode = async (name: string) => (await Certificates.make()).childIdentity(name);
const fingerprint = ({ keyPem }: ChildIdentity) => keyFingerprint(keyPem);

/** The instance that the orchestrator knows as `db-1`, and its node has under this id. */
let copy: string;
/** The entry of `sharedWith` that the orchestrator names, and whether `db` has it. */
let sharedWith: string | undefined;
let isShared: boolean;
let keepsOpen: boolean;
let dbClock: VirtualClock;
let directories: Record<'db' | 'shop', SiteDirectory>;
/** What the orchestrator sends to each node to let them connect directly. */
let granted: Record<'db' | 'shop', Directory>;
let peerPort: number;
let shops: NodeConnections;
let dbs: NodeConnections;
let cutOrchestrator: () => void;
let close: () => void;

beforeEach(async () => {
  copy = 'db-1';
  keepsOpen = false;
  [sharedWith, isShared, dbClock] = [undefined, true, new VirtualClock(Date.now())];
  const [shopNode, dbNode] = await Promise.all([makeNode('n1'), makeNode('n2')]);
  const program = createServer({ allowHalfOpen: true }, (socket) =>
    socket.on('error', () => undefined)[keepsOpen ? 'write' : 'end']('hello'),
  ).listen(0, '127.0.0.1');
  await once(program, 'listening');
  const { address, port } = program.address() as AddressInfo;
  const none = {
    certificateFor: () => null,
    useOf: () => undefined,
    isMeasured: () => true,
    instancesHere: () => [],
    isSharedWith: () => isShared,
  };
  const peers = await listenToPeers({ port: 0 }, (socket) => dbs.servePeer(socket));
  peerPort = peers.port;
  const createDirectory = () =>
    new SiteDirectory({
      clock: dbClock,
      logger: console,
      store: new MemoryStore(new MemoryDisk(clock)),
    });
  directories = { db: createDirectory(), shop: createDirectory() };
  const use = { client: 'shop-2', service: 'db', target: 'db-1' };
  const entry = {
    ...use,
    node: 'n2',
    key: fingerprint(dbNode),
    address: { host: address, port: peerPort },
  };
  granted = {
    db: { entries: [], tickets: [{ node: 'n1', key: fingerprint(shopNode), target: 'db-1' }] },
    shop: { entries: [entry], tickets: [] },
  };
  const endpoint = { name: 'sql', address, port };
  dbs = new NodeConnections({
    address: () => '10.0.2.1',
    clock: dbClock,
    identity: () => dbNode,
    instances: { ...none, endpointOf: (id) => (id === copy ? endpoint : undefined) },
    openTunnel: () => Promise.reject(new CodedError('unreachable')),
    directory: directories.db,
  });

  const http = createHttpServer();
  http.on('upgrade', (_request, socket, head) => dbs.serveOrchestrator(socket, head));
  const [toDbs, ofDbs] = duplexPair();
  http.emit('connection', ofDbs);
  const tunnelToDbs = await Tunnel.request(toDbs, 'n2');
  const [toOrchestrator, ofShops] = duplexPair();
  const passOn = async (request: StreamRequest) => {
    if (keepsOpen && !isShared) return request.refuse(new CodedError('not_found'));
    const relayed = { [INSTANCE]: copy, [KEY]: fingerprint(shopNode), [SHARED_WITH]: sharedWith };
    const { stream } = await tunnelToDbs.open(relayed);
    join(request.accept({ [KEY]: fingerprint(dbNode) }), stream);
  };
  serveTunnel(ofShops, (request) => {
    if (request.headers[TARGET] !== undefined) void passOn(request);
    else request.accept().end(JSON.stringify([{ id: 'db-1', isHere: false }]));
  });
  shops = new NodeConnections({
    address: () => '10.0.1.1',
    clock,
    identity: () => shopNode,
    instances: { ...none, endpointOf: () => undefined },
    openTunnel: async () => new Tunnel(toOrchestrator),
    directory: directories.shop,
  });
  cutOrchestrator = () => {
    for (const connection of [toDbs, toOrchestrator]) connection.destroy();
  };
  close = () => {
    for (const one of [shops, dbs, peers, program]) one.close();
  };
});
afterEach(() => close());

const answer = async () => text(await shops.connect('shop-2', 'db', 'tcp'));

const way = () => shops.views()[0]?.way;

function grant(): void {
  for (const node of ['db', 'shop'] as const) directories[node].replace(granted[node]);
}

async function holdConnection() {
  keepsOpen = true;
  const open = await shops.connect('shop-2', 'db', 'tcp');
  await once(open, 'data');
  return open;
}

test.each([true, false])(
  'the first connection is direct (orchestrator online: %s)',
  async (isOnline) => {
    grant();
    if (!isOnline) cutOrchestrator();
    expect([await answer(), way()]).toEqual(['hello', 'direct']);
  },
);

test('a connection is relayed until both nodes have their directories', async () => {
  expect([await answer(), way()]).toEqual(['hello', 'relayed']);
  directories.shop.replace(granted.shop);
  expect([await answer(), way()]).toEqual(['hello', 'relayed']);
});

test('a connection is relayed if the address accepts it and stays silent', async () => {
  const silent = createServer((socket) => socket.unref().resume()).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const address = { host: '127.0.0.1', port: (silent.address() as AddressInfo).port };
  const entries = granted.shop.entries.map((entry) => ({ ...entry, address }));
  directories.shop.replace({ entries, tickets: [] });
  expect([await answer(), way()]).toEqual(['hello', 'relayed']);
  silent.close();
});

test('a ticket opens only its own instance', async () => {
  grant();
  const tickets = granted.db.tickets.map((ticket) => ({ ...ticket, target: 'cache-7' }));
  directories.db.replace({ entries: [], tickets });
  expect([await answer(), way()]).toEqual(['hello', 'relayed']);
});

test('a client without a ticket is disconnected after the handshake', async () => {
  grant();
  const { certificatePem: cert, keyPem: key } = await makeNode('n1');
  for (const identity of [{ cert, key }, {}]) {
    const socket = connect({ ...identity, port: peerPort, rejectUnauthorized: false });
    expect(await text(socket).catch(() => '')).toBe('');
  }
});

test.each(['db', 'shop'] as const)(
  'connections/revoke-on-removal: %s ends a direct session only if the other node was removed',
  async (node) => {
    grant();
    const open = await holdConnection();
    expect(way()).toBe('direct');
    directories[node].replace(EMPTY_DIRECTORY);
    await holdConnection();
    const removed = directories[node].unlisted;
    expect([open.destroyed, removed.length]).toEqual([false, 1]);
    directories[node].replace({ ...EMPTY_DIRECTORY, removed });
    await vi.waitUntil(() => open.destroyed);
  },
);

test('connections/tickets-expire: open connections stay, and new ones need the orchestrator', async () => {
  grant();
  const open = await holdConnection();
  dbClock.advance(limits.ticketLifetimeMs);
  await holdConnection();
  expect(way()).toBe('direct');
  dbClock.advance(1);
  await holdConnection();
  expect([open.destroyed, way()]).toEqual([false, 'relayed']);
});

test('a connection finds the copy that has replaced the one of the session', async () => {
  expect(await answer()).toBe('hello');
  copy = 'copy-2';
  expect(await answer()).toBe('hello');
});

test('the node of an instance counts users at their origin, with the whole way', async () => {
  await answer();
  const origin = { address: '203.0.113.7', roundTripMs: 80 };
  await text(await shops.connectUser('db', undefined, origin));
  await text(await shops.connectUser('db', undefined, { ...origin, address: 'nonsense' }));
  const [node, user, ...others] = dbs.remoteUsers.read().get(copy)?.roundTrips ?? [];
  expect([node?.address, user?.address, others]).toEqual(['10.0.1.1', '203.0.113.7', []]);
  expect(node?.latencyMs).toBeGreaterThan(0);
  expect(user?.latencyMs).toBeGreaterThan(80);
});

test.each([
  ['sites', true],
  ['blog', false],
])(
  'connections/revoke-on-unshare: a relayed session of %s gets no connection after the sharing ends',
  async (entry, isCut) => {
    // The node has not got the spec with the sharing yet.
    [sharedWith, isShared] = [entry, false];
    expect(await answer()).toBe('hello');
    isShared = true;
    const open = await holdConnection();
    isShared = false;
    dbClock.advance(5_000);
    if (isCut) await vi.waitUntil(() => open.destroyed);
    else await expect(shops.connect('shop-2', 'db', 'tcp')).rejects.toThrow();
    expect(open.destroyed).toBe(isCut);
  },
  30_000,
);
