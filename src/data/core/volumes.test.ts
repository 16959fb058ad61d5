/** Services with volumes (state/exclusive-volumes, volumes/follow-own-data). */
import { expect, test } from 'vitest';
import { assignment } from '../../core/agent/testing.ts';
import { must } from '../../core/base/assert.ts';
import { reportOf, TestOrchestrator, web } from '../../core/orchestrator/testing/site.ts';
import { dataRecord } from './testing.ts';
import { volumeViews, whyKept } from './volume-requests.ts';

const db = (more: Record<string, unknown> = {}) =>
  web({ replicas: 1, volumes: [{ name: 'data', path: 'data' }], ...more }, 'db');

/** Three nodes, and the service runs. */
function siteWith(more: Record<string, unknown> = {}): TestOrchestrator {
  const site = new TestOrchestrator();
  for (const name of NODES) site.node(name);
  site.request(db(more));
  site.converge(...NODES);
  return site;
}
const NODES = ['n1', 'n2', 'n3'];

/** The node of each instance. */
function places(site: TestOrchestrator): Record<string, string | null> {
  return Object.fromEntries(
    [...site.core.state.instances.values()].map((one) => [one.id, one.child]),
  );
}

/** The node that has the only instance, and the others. */
function homeOf(site: TestOrchestrator): [home: string, others: string[]] {
  const home = NODES.find((name) => site.on(name).length > 0) ?? '';
  return [home, NODES.filter((name) => name !== home)];
}

test('an update ends the old instance before the new one starts on the same node', () => {
  const site = siteWith();
  const [home] = homeOf(site);
  site.request(db({ env: { VERSION: '2' } }));
  site.pass(5_000, ...NODES); // the new one still downloads
  expect(site.activeOn(home)).toEqual(['db-1']);
  site.stage(home);
  site.pass(5_000, ...NODES); // the old one still stops
  expect(NODES.flatMap((name) => site.activeOn(name))).toEqual([]);
  site.converge(...NODES);
  expect(site.activeOn(home)).toEqual(['db-2']);
  expect(site.core.state.volumes.size).toBe(1);
  expect(places(site)).toEqual({ 'db-2': home });
});

test('a lost node is waited for', () => {
  const site = siteWith();
  const [home, others] = homeOf(site);
  site.pass(150_000, ...others);
  expect(places(site)).toEqual({ 'db-1': home });
  expect(site.view('db-1')).toMatchObject({
    state: 'LOST',
    reason: `waiting for ${home}, which has its volume data, but has been offline for 2m`,
  });
  site.request(db({ env: { VERSION: '2' } }));
  site.pass(5_000, ...others);
  expect(places(site)).toEqual({ 'db-1': home });
  site.hello(home, [reportOf('db-1', 'RUNNING')]);
  site.stage(home);
  site.converge(home);
  site.pass(1_000, ...NODES);
  expect(places(site)).toEqual({ 'db-2': home });
});

test('a node that is lost during an update is waited for, too', () => {
  const site = siteWith();
  const [home, others] = homeOf(site);
  site.request(db({ env: { VERSION: '2' } }));
  site.stage(home);
  site.pass(120_000, ...others);
  site.hello(home);
  site.pass(1_000, ...NODES);
  expect(site.activeOn(home)).toEqual(['db-2']);
  expect(places(site)).toEqual({ 'db-2': home });
});

test('a deleted service finds its volumes when it is applied again', () => {
  const site = siteWith();
  const [home, others] = homeOf(site);
  site.request({ type: 'deleteService', name: 'db' });
  site.converge(...NODES);
  expect(volumeViews(site.core.state)).toMatchObject([
    { name: 'db/data', child: home, instance: null, createdAtMs: site.nowMs },
  ]);
  site.request({ type: 'cordonChild', child: home, cordoned: true });
  site.request(db());
  site.pass(5_000, ...NODES);
  expect(site.view('db-2')).toMatchObject({
    child: null,
    reason: `waiting for ${home}, which has its volume data, but is cordoned`,
  });
  expect(others.flatMap((name) => site.on(name))).toEqual([]);
  site.request({ type: 'cordonChild', child: home, cordoned: false });
  site.pass(1_000, ...NODES);
  expect(places(site)).toEqual({ 'db-2': home });
});

test('each instance has a node of its own, and an update keeps the last data in use', () => {
  const site = siteWith({ replicas: 4 });
  expect(Object.values(places(site)).toSorted()).toEqual(['n1', 'n2', 'n3', null]);
  site.request({ type: 'scaleService', name: 'db', replicas: 1 });
  site.converge(...NODES);
  const [home] = homeOf(site);
  site.request(db({ env: { VERSION: '2' } }));
  site.stage(home);
  site.converge(...NODES);
  expect(Object.values(places(site))).toEqual([home]);
  site.request({ type: 'scaleService', name: 'db', replicas: 3 });
  expect(Object.values(places(site)).toSorted()).toEqual(NODES);
});

test('an instance does not leave its volumes', () => {
  const site = siteWith();
  const [home] = homeOf(site);
  const [instance = ''] = site.on(home);
  site.request({ type: 'migrateInstance', instance }); // no coordinator copies the data
  site.request({ type: 'drainChild', child: home, draining: true });
  site.pass(20_000, ...NODES);
  expect(places(site)).toEqual({ 'db-1': home });
});

test('a node that refuses its first instance has no data, a later refusal changes nothing', () => {
  const site = new TestOrchestrator();
  for (const name of NODES) site.node(name);
  site.request(db());
  const [first, others] = homeOf(site);
  site.report(first, [reportOf('db-1', 'REFUSED', 'no such program')]);
  const [second] = homeOf(site);
  expect(others).toContain(second);
  site.converge(...NODES);
  site.report(second, [reportOf('db-1', 'REFUSED', 'no such program')]);
  expect(site.view('db-1')).toMatchObject({
    child: null,
    reason: `waiting for ${second}, which has its volume data, but refused it: no such program`,
  });
});

test('a staging successor keeps the volumes of an instance that its node refuses', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(db());
  site.report('n1', [reportOf('db-1', 'STARTING')]);
  site.request(db({ command: ['other'] }));
  site.pass(1_000, 'n1');
  expect(site.on('n1')).toEqual(['db-1', 'db-2']);
  site.report('n1', [reportOf('db-1', 'REFUSED', 'no such program')]);
  expect(site.core.state.volumes.at('db', 'n1')).toHaveLength(1);
});

test('a volume is deleted only if nothing needs it, and a removed node takes its volumes along', () => {
  const site = siteWith();
  const [home] = homeOf(site);
  const deletion = { type: 'deleteVolume', owner: 'db', name: 'data', child: home } as const;
  expect(site.request(deletion)).toMatchObject({
    error: {
      code: 'conflict',
      what: `volume db/data on ${home} is used by db-1; delete its service first`,
    },
  });
  site.request({ type: 'deleteService', name: 'db' });
  site.converge(...NODES);
  expect(site.request(deletion)).toMatchObject({ value: { effect: 'deleted' } });
  expect(site.request(deletion)).toMatchObject({ error: { code: 'not_found' } });
  site.request(db());
  site.request({ type: 'removeChild', child: homeOf(site)[0] });
  expect(volumeViews(site.core.state)).toMatchObject([{ child: homeOf(site)[0] }]);
});

test('no instance starts with a volume whose deletion has begun (state/exclusive-volumes)', () => {
  const site = siteWith();
  const [home] = homeOf(site);
  const volume = { owner: 'db', name: 'data', child: home };
  const begin = { type: 'beginVolumeDeletion', ...volume } as const;
  expect(site.request(begin)).toMatchObject({ error: { code: 'conflict' } });
  site.request({ type: 'deleteService', name: 'db' });
  site.converge(...NODES);
  expect(site.request(begin)).toMatchObject({ ok: true });
  site.request(db());
  expect(site.view('db-2')).toMatchObject({
    child: null,
    reason: expect.stringContaining('is deleting the volume db/data'),
  });
  // The user repeats the command after a failure.
  expect(site.request(begin)).toMatchObject({ ok: true });
  expect(site.request({ type: 'deleteVolume', ...volume })).toMatchObject({ ok: true });
  site.converge(...NODES);
  expect(site.view('db-2')).toMatchObject({ state: 'RUNNING' });
});

test('a cluster keeps the volumes of its parent on their nodes, apart from its own', () => {
  const site = siteWith();
  const { spec } = assignment('db-7', { volumes: [{ name: 'data', path: 'data' }] });
  site.fromParent({ id: 'db-7', service: 'db', spec });
  site.converge(...NODES);
  const { 'db-7.2': kept } = places(site);
  site.fromParent();
  site.converge(...NODES);
  site.fromParent({ id: 'db-9', service: 'db', spec });
  site.converge(...NODES);
  expect(places(site)).toMatchObject({ 'db-9.3': kept });
  expect(volumeViews(site.core.state).map(({ name }) => name)).toEqual(['db/data', 'db.1/data']);
});

test('a spare copy at the same child is not a second row', () => {
  const site = siteWith();
  const [home] = homeOf(site);
  site.core.state.volumes.add(dataRecord('db/data', home, { replica: 2 }));
  expect(volumeViews(site.core.state)).toMatchObject([{ child: home, instance: 'db-1' }]);
});

test('a volume that only an outdated instance uses needs no further deletion', () => {
  const site = siteWith();
  const [home] = homeOf(site);
  const why = () => whyKept(site.core.state, 'db', 'data', home);
  expect(why()).toContain('delete its service first');
  site.request(db({ volumes: [] }));
  expect(why()).toContain('wait until it has stopped');
  const { generation, specs } = must(site.core.state.services.get('db'), 'the service');
  const application = { name: 'shop', isAbsent: true } as const;
  specs.set(generation, { ...must(specs.get(generation), 'its spec'), application });
  expect(why()).toContain('the removal of db has not reached every site');
});
