/** The relay of a cluster, with the real core of an orchestrator and real tunnels. */
import { duplexPair } from 'node:stream';
import { beforeEach, expect, test, vi } from 'vitest';
import { type StreamRequest, serveTunnel, Tunnel } from '../../../adapters/streams/tunnel.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import {
  INSTANCE,
  SERVICE,
  type ServiceTarget,
  TARGET,
} from '../../../core/model/messages/connections.ts';
import { ALONE } from '../../../core/model/messages/leadership.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { ChildStreams } from '../../../drivers/orchestrator/child-streams.ts';
import { ReplicaEvents } from '../../../server/orchestrator/replica-events.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { listTargets } from './list-targets.ts';
import { Relay } from './relay.ts';

const ABOVE_DB: ServiceTarget = { id: '../db-1', isHere: false };

let site: TestOrchestrator;
let relay: Relay;
let clock: VirtualClock;
let events: ReplicaEvents;
/** Streams that the relay has opened to the parent. */
let asked: StreamRequest[];
/** Of the node `n1`. */
let tunnel: Tunnel;

beforeEach(() => {
  site = new TestOrchestrator();
  site.node('n1');
  site.fromParent();
  site.request(web({ replicas: 1, ports: [{}] }, 'queue'));
  site.request(web({ replicas: 1, uses: [{ service: 'db' }, { service: 'queue' }] }, 'shop'));
  const endpoints = [{ name: 'http', address: '127.0.0.1', port: 5_432 }];
  site.report('n1', [{ ...reportOf('queue-1', 'RUNNING'), endpoints }]);
  clock = new VirtualClock(site.nowMs);
  events = new ReplicaEvents();
  asked = [];
  relay = new Relay({
    clock,
    core: site.core,
    events,
    driver: { watch: () => () => undefined },
    group: { dialUrl: () => '', replicaNamed: () => null },
    identity: { replica: { caPem: '', certificatePem: '', keyPem: '' } },
    parent: {
      openTunnel: async () => {
        const [near, far] = duplexPair();
        serveTunnel(far, (request) => asked.push(request));
        return new Tunnel(near);
      },
    },
    streams: new ChildStreams({ clock, newId: () => '', request: () => undefined }),
    wakeService: async () => undefined,
  });
  relay.start();
  const [near, far] = duplexPair();
  relay.serveChild('n1', far);
  tunnel = new Tunnel(near);
});

const list = (service: string) => listTargets(tunnel, 'shop-2', service);

test('while the parent does not answer, its last answer counts', async () => {
  const first = list('db');
  await vi.waitUntil(() => asked.length === 1);
  asked[0]?.accept().end(JSON.stringify([{ id: 'db-1', isHere: false }]));
  expect(await first).toEqual([ABOVE_DB]);
  clock.advance(1_000);
  const second = list('db');
  await vi.waitUntil(() => asked.length === 2);
  clock.advance(1_000);
  expect(await second).toEqual([ABOVE_DB]);
});

test('connections/declared-use-only: a service of the site hides the one of the parent with the same name', async () => {
  const opening = tunnel.open({ [INSTANCE]: 'shop-2', [SERVICE]: 'queue', [TARGET]: '../queue-7' });
  await expect(opening).rejects.toMatchObject({ code: 'not_found' });
  expect(asked).toEqual([]);
});

test('connections/stay-in-site: a site with a per-site service never turns to its parent for it', async () => {
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['db'],
    replicas: 'per-node',
  });
  site.fromParent({ id: 'db-1', service: 'db', spec });
  site.pass(30_000, 'n1');
  await expect(list('db')).rejects.toMatchObject({ code: 'no_local_instance' });
  const opening = tunnel.open({ [INSTANCE]: 'shop-2', [SERVICE]: 'db', [TARGET]: '../db-7' });
  await expect(opening).rejects.toMatchObject({ code: 'not_found' });
  expect(asked).toEqual([]);
});

test('connections/revoke-on-removal: a removed child loses its tunnel', async () => {
  const [, connection] = duplexPair();
  site.node('n2');
  relay.serveChild('n2', connection);
  site.request({ type: 'removeChild', child: 'n2' });
  events.emit('stateChanged');
  expect(connection.destroyed).toBe(true);
  expect(await list('queue')).toHaveLength(1);
});

test('a replica that stops leading ends the tunnels of children', async () => {
  expect(await list('queue')).toEqual([{ id: 'queue-1', isHere: true }]);
  events.emit('groupChanged');
  expect(await list('queue')).toHaveLength(1);
  site.step({ type: 'leadershipChanged', leadership: { ...ALONE, leads: false } });
  events.emit('groupChanged');
  await vi.waitUntil(() => tunnel.isClosed);
});

test('a member that opens too many tunnels loses its oldest ones, and no other member does', async () => {
  const opened = Array.from({ length: limits.memberTunnels + 2 }, () => {
    const ends = [duplexPair()[1], duplexPair()[1]] as const;
    relay.serveChild('n2', ends[0]);
    relay.serveReplica('key', ends[1]);
    return ends;
  });
  expect(opened.map((ends) => ends.filter(({ destroyed }) => destroyed).length)).toEqual([
    ...[2, 2],
    ...Array.from({ length: limits.memberTunnels }, () => 0),
  ]);
  expect(await list('queue')).toHaveLength(1);
});

test('a new leader lists no instances before its nodes have connected', async () => {
  site.step({ type: 'leadershipChanged', leadership: { ...ALONE, leads: false } });
  site.step({ type: 'leadershipChanged', leadership: ALONE });
  await expect(list('queue')).rejects.toMatchObject({ code: 'unavailable' });
});
