import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { expect, test, vi } from 'vitest';
import { VirtualClock } from '../../adapters/memory/clock.ts';
import { listenToPeers } from '../../adapters/streams/listeners.ts';
import { Authority, makeAuthority } from '../../adapters/tls/authority.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { NodeConnections } from '../../services/connections/node/node-connections.ts';

let clock: VirtualClock;
let connections: NodeConnections;

test.each([
  ['of a client that sends nothing', () => clock.advance(limits.handshakeTimeoutMs)],
  ['when the node is stopping', () => connections.close()],
])('the port for other nodes closes a connection %s', async (_, end) => {
  const authority = new Authority(await makeAuthority(Date.now()));
  const identity = await authority.makeServerIdentity(['a'], Date.now());
  clock = new VirtualClock();
  connections = new NodeConnections({
    clock,
    openTunnel: () => Promise.reject(new CodedError('unreachable', 'root')),
    identity: () => identity,
    address: () => '127.0.0.1',
    instances: {
      isMeasured: () => false,
      instancesHere: () => [],
      isSharedWith: () => false,
      endpointOf: () => undefined,
      useOf: () => undefined,
      certificateFor: () => null,
    },
    peerUrl: () => null,
  });
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const client = connect({ port, rejectUnauthorized: false }).resume();
  const [socket] = await once(listener, 'connection');
  await connections.servePeer(socket);
  expect(client.destroyed).toBe(false);
  end();
  await once(client, 'close');
  listener.close();
});

test('an address that holds all connections of the port keeps no other node out', async () => {
  let accepted = 0;
  const listener = await listenToPeers(0, async (socket) => {
    if (++accepted > limits.peerConnections) socket.end('welcome');
    else socket.resume();
  });
  const dial = (localAddress: string) =>
    createConnection({ host: '127.0.0.1', port: listener.port, localAddress });
  const held = Array.from({ length: limits.peerConnections }, () => dial('127.0.0.1'));
  await vi.waitUntil(() => accepted === limits.peerConnections, 20_000);
  expect(await text(dial('127.0.0.2'))).toBe('welcome');
  for (const socket of held) socket.destroy();
  listener.close();
});
