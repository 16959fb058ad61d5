import { duplexPair } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { KeptTunnel } from '../../../adapters/streams/kept-tunnel.ts';
import { type StreamRequest, serveTunnel, Tunnel } from '../../../adapters/streams/tunnel.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { TARGET } from '../../../core/model/messages/connections.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { ServiceConnections } from './service-connections.ts';
import { NO_DIRECTORY } from './site-directory.ts';

function withOrchestrator(
  clock: VirtualClock,
  answer: (request: StreamRequest) => void,
  here = '',
) {
  const tunnel = new KeptTunnel(async () => {
    const [near, far] = duplexPair();
    serveTunnel(far, answer);
    return new Tunnel(near);
  });
  const components = {
    clock,
    tunnel,
    directory: NO_DIRECTORY,
    instancesHere: () => (here === '' ? [] : [here]),
    connectLocally: async () => duplexPair()[0],
    identity: () => ({ caPem: '', certificatePem: '', keyPem: '' }),
  };
  return new ServiceConnections(components, 'shop-2', 'db');
}

test('an instance that is not listed any more is forgotten', async () => {
  const clock = new VirtualClock();
  let listed = 'db-1';
  const connections = withOrchestrator(clock, (request) =>
    request.accept().end(JSON.stringify([{ id: listed, isHere: true }])),
  );
  const connected = () => connections.views().map(({ target }) => target);
  await connections.connect('any', { protocol: 'tcp' });
  expect(connected()).toEqual(['db-1']);
  listed = 'db-3';
  clock.advance(2_000);
  await connections.connect('any', { protocol: 'tcp' });
  await vi.waitUntil(() => connected().length === 0);
  await connections.connect('any', { protocol: 'tcp' });
  expect(connected()).toEqual(['db-3']);
});

test('a connection waits for a new leader, but not for an instance that does not exist', async () => {
  const clock = new VirtualClock();
  let listed: readonly object[] | null = null;
  const connections = withOrchestrator(clock, (request) => {
    if (listed) request.accept().end(JSON.stringify(listed));
    else request.refuse(new CodedError('unavailable', 'no leader'));
  });
  const connecting = connections.connect('any', { protocol: 'tcp' });
  await vi.waitUntil(() => connections.views()[0]?.problem?.includes('no leader'));
  listed = [];
  clock.advance(1_000);
  await expect(connecting).rejects.toThrow('db has no ready instance');
});

test('instances of one node reach each other while the orchestrator does not answer', async () => {
  const connections = withOrchestrator(new VirtualClock(), () => undefined, 'db-1');
  await connections.connect('any', { protocol: 'tcp' });
  expect(connections.views()).toMatchObject([{ target: 'db-1', way: 'node' }]);
});

test('a connection waits if the orchestrator fails in the middle of its list', async () => {
  const clock = new VirtualClock();
  let list = '[{"id":"db-';
  const connections = withOrchestrator(clock, (request) => request.accept().end(list));
  const connecting = connections.connect('any', { protocol: 'tcp' });
  await vi.waitUntil(() => connections.views()[0]?.problem);
  list = JSON.stringify([{ id: 'db-1', isHere: true }]);
  clock.advance(1_000);
  await connecting;
  expect(connections.views()).toMatchObject([{ target: 'db-1' }]);
});

test('an instance that ends while it waits for the list opens no session', async () => {
  const requests: StreamRequest[] = [];
  const connections = withOrchestrator(new VirtualClock(), (request) => {
    if (requests.push(request) > 1) request.refuse(new CodedError('not_found'));
    connections.end();
    if (requests.length === 1) request.accept().end('[{"id":"db-1","isHere":false}]');
  });
  await expect(connections.connect('any', { protocol: 'tcp' })).rejects.toThrow(
    'no longer uses db',
  );
  expect(requests).toHaveLength(1);
});

test('a session that takes long to open serves the next attempt', async () => {
  const clock = new VirtualClock();
  let sessions = 0;
  const connections = withOrchestrator(clock, (request) => {
    if (request.headers[TARGET] !== undefined) sessions += 1;
    else request.accept().end(JSON.stringify([{ id: 'db-1', isHere: false }]));
  });
  let isOver = false;
  const connecting = connections.connect('any', { protocol: 'tcp' }).finally(() => {
    isOver = true;
  });
  const failing = expect(connecting).rejects.toThrow('did not respond');
  await vi.waitUntil(() => sessions === 1);
  const passTime = () => {
    clock.advance(1_000);
    return isOver;
  };
  await vi.waitUntil(passTime, { timeout: 20_000 });
  await failing;
  expect(sessions).toBe(1);
});
