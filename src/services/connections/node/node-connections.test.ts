/** Two nodes with real keys, and between them an orchestrator that passes on their streams. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Certificates } from '../../../../test/rig/certificates.ts';
import { VirtualClock } from '../../../adapters/memory/clock.ts';
import { join } from '../../../adapters/streams/join.ts';
import { listenToPeers } from '../../../adapters/streams/listeners.ts';
import { type StreamRequest, serveTunnel, Tunnel } from '../../../adapters/streams/tunnel.ts';
import { systemClock as clock } from '../../../adapters/system-clock/clock.ts';
import type { ChildIdentity } from '../../../adapters/tls/dial.ts';
import { keyFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import {
  CHECK_ROUTE,
  INSTANCE,
  KEY,
  ROUTE,
  SHARED_WITH,
  TARGET,
} from '../../../core/model/messages/connections.ts';
import type { Clock } from '../../../ports/clock.ts';
import { NodeConnections } from './node-connections.ts';

const makeNode = async (name: string) => (await Certificates.make()).childIdentity(name);
const fingerprint = ({ keyPem }: ChildIdentity) => keyFingerprint(keyPem);

/** The instance that the orchestrator knows as `db-1`, and its node has under this id. */
let copy: string;
/** The entry of `sharedWith` that the orchestrator names, and whether `db` has it. */
let sharedWith: string | undefined;
let isShared: boolean;
let keepsOpen: boolean;
let dbClock: VirtualClock;
/** The clock of the connecting node, and the route checks that have reached the orchestrator. */
let shopClock: Clock;
let checks: StreamRequest[];
let shops: NodeConnections;
let dbs: NodeConnections;
let cutOrchestrator: () => void;
let close: () => void;

beforeEach(async () => {
  copy = 'copy-1';
  keepsOpen = false;
  checks = [];
  // Only the timer of the route check is virtual.
  shopClock = {
    nowMs: () => clock.nowMs(),
    elapsedMs: () => clock.elapsedMs(),
    startTimer: (ms, fire) => (ms === limits.routeCheckMs ? dbClock : clock).startTimer(ms, fire),
  };
  [sharedWith, isShared, dbClock] = [undefined, true, new VirtualClock()];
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
  const peers = await listenToPeers(0, (socket) => dbs.servePeer(socket));
  const endpoint = { name: 'sql', address, port };
  dbs = new NodeConnections({
    address: () => '10.0.2.1',
    clock: dbClock,
    identity: () => dbNode,
    instances: { ...none, endpointOf: (id) => (id === copy ? endpoint : undefined) },
    openTunnel: async () => {
      const [near, far] = duplexPair();
      serveTunnel(far, (request) => checks.push(request));
      return new Tunnel(near);
    },
    peerUrl: () => `https://127.0.0.1:${peers.port}`,
  });

  const http = createHttpServer();
  http.on('upgrade', (_request, socket, head) => dbs.serveOrchestrator(socket, head));
  const [toDbs, ofDbs] = duplexPair();
  http.emit('connection', ofDbs);
  const tunnelToDbs = await Tunnel.request(toDbs, 'n2');
  const [toOrchestrator, ofShops] = duplexPair();
  const passOn = async (request: StreamRequest) => {
    const relayed = { [INSTANCE]: copy, [KEY]: fingerprint(shopNode), [SHARED_WITH]: sharedWith };
    const { stream } = await tunnelToDbs.open({ ...relayed, [ROUTE]: 'to-shop' });
    join(request.accept({ [KEY]: fingerprint(dbNode), [ROUTE]: 'to-db' }), stream);
  };
  serveTunnel(ofShops, (request) => {
    if (CHECK_ROUTE in request.headers) checks.push(request);
    else if (request.headers[TARGET] !== undefined) void passOn(request);
    else request.accept().end(JSON.stringify([{ id: 'db-1', isHere: false }]));
  });
  shops = new NodeConnections({
    address: () => '10.0.1.1',
    clock: shopClock,
    identity: () => shopNode,
    instances: { ...none, endpointOf: () => undefined },
    openTunnel: async () => new Tunnel(toOrchestrator),
    peerUrl: () => null,
  });
  cutOrchestrator = () => {
    for (const connection of [toDbs, toOrchestrator]) connection.destroy();
  };
  close = () => {
    for (const one of [shops, peers, program]) one.close();
  };
});
afterEach(() => close());

const answer = async () => text(await shops.connect('shop-2', 'db', 'tcp'));

test('nodes connect directly after the first connection, also without the orchestrator', async () => {
  expect(await answer()).toBe('hello');
  await vi.waitUntil(() => shops.views()[0]?.way === 'direct');
  cutOrchestrator();
  expect(await answer()).toBe('hello');
  expect(await answer()).toBe('hello');
  expect(shops.views()).toMatchObject([{ target: 'db-1', way: 'direct' }]);
});

test.each(['to-shop', 'to-db'])(
  'connections/revoke-on-removal: a direct session ends when the route %s is refused',
  async (route) => {
    expect(await answer()).toBe('hello');
    await vi.waitUntil(() => shops.views()[0]?.way === 'direct');
    keepsOpen = true;
    const open = await shops.connect('shop-2', 'db', 'tcp');
    await once(
      open.on('error', () => undefined),
      'data',
    );
    const refuseCheck = async (code: ErrorCode) => {
      checks = [];
      dbClock.advance(limits.routeCheckMs);
      const check = await vi.waitUntil(() =>
        checks.find(({ headers }) => headers[CHECK_ROUTE] === route),
      );
      check.refuse(new CodedError(code));
    };
    await refuseCheck('unavailable');
    await once(
      await shops.connect('shop-2', 'db', 'tcp').then((one) => one.on('error', () => undefined)),
      'data',
    );
    expect(open.destroyed).toBe(false);
    await refuseCheck('not_found');
    await vi.waitUntil(() => open.destroyed);
  },
);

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
  'connections/revoke-on-unshare: a direct session of %s gets no connection after the sharing ends',
  async (entry, isCut) => {
    // The node has not got the spec with the sharing yet.
    [sharedWith, isShared] = [entry, false];
    expect(await answer()).toBe('hello');
    await vi.waitUntil(() => shops.views()[0]?.way === 'direct');
    cutOrchestrator();
    [isShared, keepsOpen] = [true, true];
    const open = await shops.connect('shop-2', 'db', 'tcp');
    await once(
      open.on('error', () => undefined),
      'data',
    );
    isShared = false;
    dbClock.advance(5_000);
    if (isCut) await vi.waitUntil(() => open.destroyed);
    else await expect(shops.connect('shop-2', 'db', 'tcp')).rejects.toThrow();
    expect(open.destroyed).toBe(isCut);
  },
  30_000,
);
