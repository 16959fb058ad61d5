/** Heartbeats follow from how soon a child's loss must be noticed (ADR 0009), in virtual time. */
import { describe, expect, it } from 'vitest';
import { sleep } from '../../src/async/sleep.ts';
import { must } from '../../src/core/base/assert.ts';
import { UNACKNOWLEDGED_MS } from '../../src/core/model/messages/heartbeat.ts';
import { childView } from '../../src/core/orchestrator/views/views.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { Scenario } from './scenario.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const VOLUME = { volumes: [{ name: 'data', path: 'data' }] };

const coreOf = ({ root }: Scenario) => must(root.driver, 'the root').core;
const contextOf = (s: Scenario) => coreOf(s).viewContext(s.root.clock.nowMs());
const viewOf = (s: Scenario, child: string) => childView(child, contextOf(s));

async function meter(s: Scenario, name: string): Promise<void> {
  const spec = { link: 'metered' };
  await s.world.submit(s.root, { type: 'applyResource', kind: 'Site', name, labels: {}, spec });
}

async function idle(s: Scenario): Promise<void> {
  await s.settled();
  await s.world.run(30 * SECOND);
}

it.each([
  ['nothing', null, 24],
  ['a stateless service', {}, 1],
  ['a per-node service', { replicas: 'per-node' }, 24],
  ['a database', VOLUME, 24],
  ['a service that may be offline for an hour', { disconnect: { lostAfter: '1h' } }, 24],
  ['a service that may be offline for a minute', { disconnect: { lostAfter: '1m' } }, 6],
  ['a database that stops after 30 s', { ...VOLUME, disconnect: { stopOnNodeAfter: '30s' } }, 3],
])('a node with %s (links/heartbeat-follows-need)', async (_name, spec, seconds) => {
  const s = await Scenario.boot({ clusters: 0 }, 1);
  if (spec) await s.apply('web', spec);
  await idle(s);
  const { carried } = s.world.network;
  const [heartbeats, others] = [carried.heartbeats, carried.others];
  await s.world.run(4 * MINUTE);
  expect(carried.heartbeats - heartbeats).toBe(240 / seconds);
  expect(carried.others).toBe(others);
});

it('moves an instance within seconds off an idle node that had failed unnoticed', async () => {
  const s = await Scenario.boot({ clusters: 0 }, 2);
  await idle(s);
  s.cutOff('n1');
  await s.apply('web', { replicas: 2 });
  const hasMoved = () => s.places('web').join() === 'n2,n2';
  await s.world.until(hasMoved, 6 * SECOND, 'both instances run on n2');
});

it('rolls a release through metered sites without waiting for their heartbeats', async () => {
  const s = await Scenario.boot({ clusters: 3 }, 1);
  for (const site of ['c1', 'c2', 'c3']) await meter(s, site);
  const release = (VERSION: string) =>
    s.apply('db', { ...VOLUME, replicas: 'per-site', env: { VERSION } });
  await release('1');
  await idle(s);
  expect(viewOf(s, 'c2').heartbeatMs).toBe(5 * MINUTE);

  s.cutOff('c1');
  await release('2');
  const hasVersion = (site: string) => {
    const { host } = s.world.node(`${site}/n1`);
    return host.running().some((id) => host.instances.get(id)?.assignment.spec.env.VERSION === '2');
  };
  await s.world.until(() => hasVersion('c2') && hasVersion('c3'), MINUTE, 'c2 and c3 have it');
  s.reconnect('c1');
  await s.world.until(() => hasVersion('c1'), 6 * MINUTE, 'c1 has it');
  await idle(s);
  const db = must(coreOf(s).state.services.get('db'), 'db');
  expect(serviceView(db, contextOf(s)).phase).toBe('RUNNING');
  expect(['c1', 'c2', 'c3'].map((site) => viewOf(s, site).heartbeatMs)).toEqual(
    Array(3).fill(5 * MINUTE),
  );
});

it.each([
  ['standard', 35 * SECOND],
  ['metered', 311 * SECOND],
])('shows a %s site as offline after its power cut', async (link, withinMs) => {
  const s = await Scenario.boot({ clusters: 1, keepAliveMs: 60 * MINUTE }, 1);
  if (link === 'metered') await meter(s, 'c1');
  await idle(s);
  s.cutOff('c1');
  await s.world.until(() => viewOf(s, 'c1').state !== 'ready', withinMs, 'c1 is offline');
  expect(viewOf(s, 'c1').state).toBe('silent');
});

it('lets a site be offline for 45 s at any time between heartbeats (links/alive-until-due)', async () => {
  const s = await Scenario.boot({ clusters: 2, keepAliveMs: 60 * MINUTE }, 1);
  await s.apply('web', {});
  await idle(s);
  const [site = ''] = must(s.places('web')[0], 'a place').split('/');
  for (const sinceHeartbeatMs of [0, 12 * SECOND, 23 * SECOND]) {
    const { lastHeardMs } = viewOf(s, site);
    await s.world.until(() => viewOf(s, site).lastHeardMs !== lastHeardMs, MINUTE, 'a heartbeat');
    await s.world.run(sinceHeartbeatMs);
    s.cutOff(site);
    await s.world.run(45 * SECOND);
    s.reconnect(site);
    await idle(s);
  }
  expect(s.starts()).toBe(1);
});

it('has a reading for each minute of a metered node', async () => {
  const s = await Scenario.boot({ clusters: 0 }, 1);
  const settings = { link: 'metered' } as const;
  await s.world.submit(s.root, { type: 'setNodeLink', child: 'n1', settings });
  await s.world.run(24 * MINUTE);
  const readings = contextOf(s).uses.view('n1', s.root.clock.nowMs()).use?.cpu.readings ?? [];
  expect(readings.length).toBeGreaterThanOrEqual(16);
  expect(readings).not.toContain(null);
  expect(viewOf(s, 'n1').use).toBeDefined();
});

it.each([
  ['standard', 'before'],
  ['standard', 'after'],
  ['metered', 'before'],
  ['metered', 'after'],
])(
  'a %s node completes an update whose orchestrator loses power %s a slow stop is reported',
  async (link, moment) => {
    const knobs = { keepAliveMs: 60 * MINUTE, unacknowledgedMs: UNACKNOWLEDGED_MS, syncMs: 200 };
    const s = await Scenario.boot({ clusters: 0, ...knobs }, 1);
    if (link === 'metered')
      await s.world.submit(s.root, { type: 'setNodeLink', child: 'n1', settings: { link } });
    await s.apply('db', VOLUME);
    await idle(s);
    const { host } = s.world.node('n1');
    const stop = host.stop.bind(host);
    host.stop = async (...request) => {
      await sleep(s.world.clock, 12 * SECOND);
      await stop(...request);
      if (moment === 'before') s.root.cutPower();
      // The report arrives, but the decision to start the new instance is not yet on the disk.
      else s.world.clock.startTimer(100, () => s.root.cutPower());
    };
    await s.apply('db', { ...VOLUME, env: { VERSION: '2' } });
    await s.world.until(() => !s.root.isUp, MINUTE, 'the power cut');
    await s.world.run(5 * SECOND);
    expect(s.places('db')).toEqual([]);
    s.root.start();
    await s.world.until(() => s.places('db').length > 0, 13 * SECOND, 'the database runs again');
    await idle(s);
    expect(viewOf(s, 'n1').heartbeatMs).toBeGreaterThanOrEqual(24 * SECOND);
  },
);

describe.each([
  ['site', 1, 'c1', 'c1/n1', 'per-site'],
  ['node', 0, 'n1', 'n1', 1],
] as const)(
  'the deadline of an update at a metered %s',
  (_kind, clusters, child, node, replicas) => {
    /** Releases a version whose program hangs until `resume` is called. */
    async function release(deadline = '40s') {
      const knobs = { keepAliveMs: 60 * MINUTE, unacknowledgedMs: UNACKNOWLEDGED_MS };
      const s = await Scenario.boot({ clusters, ...knobs }, 1);
      if (clusters > 0) await meter(s, child);
      else
        await s.world.submit(s.root, { type: 'setNodeLink', child, settings: { link: 'metered' } });
      const health = { readiness: { command: ['check'], interval: '2s', threshold: 1 } };
      const spec = { ...VOLUME, health, replicas, update: { deadline } };
      await s.apply('db', { ...spec, env: { VERSION: '1' } });
      await idle(s);
      expect(viewOf(s, child).heartbeatMs).toBe(5 * MINUTE);
      await s.apply('db', { ...spec, env: { VERSION: '2' } });
      await s.world.until(() => s.versionsByNode().join() === '2', MINUTE, 'the program starts');
      const { host } = s.world.node(node);
      const resume = host.stall(must(host.running()[0], 'an instance'));
      return { s, resume };
    }

    it('ignores an outage that has not been noticed yet (reports/silence-is-no-proof)', async () => {
      const { s, resume } = await release();
      await s.world.run(35 * SECOND);
      s.cutOff(child);
      resume();
      await s.world.run(10 * MINUTE);
      s.reconnect(child);
      await s.world.run(10 * MINUTE);
      expect(s.versionsByNode()).toEqual([['2']]);
      expect(viewOf(s, child).heartbeatMs).toBe(5 * MINUTE);
    });

    it('is noticed in time after a reconnect', async () => {
      const { s } = await release();
      s.cutOff(child);
      await s.world.run(MINUTE);
      s.reconnect(child);
      const isRolledBack = () => s.versionsByNode().join() === '1';
      await s.world.until(isRolledBack, 2 * MINUTE, 'it is rolled back');
    });

    it('is not postponed by short stalls of the link', async () => {
      const { s } = await release('5m');
      for (let stall = 1; stall <= 2; stall++) {
        await s.world.run(2 * MINUTE);
        s.cutOff(child);
        await s.world.run(10 * SECOND);
        s.reconnect(child);
      }
      await s.world.until(() => s.versionsByNode().join() === '1', MINUTE, 'it is rolled back');
    });

    it('does not wait for the next idle heartbeat', async () => {
      const { s } = await release();
      await s.world.until(() => s.versionsByNode().join() === '1', MINUTE, 'it is rolled back');
    });
  },
);
