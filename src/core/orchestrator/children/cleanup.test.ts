/** What orchestrators forget and end by their cleanup policy, and what they tell their nodes. */
import { expect, test } from 'vitest';
import { topologyView } from '../../../features/micro-clouds/core/orchestrator/formation-views.ts';
import { Formations } from '../../../features/micro-clouds/core/orchestrator/formations.ts';
import { topologySpecSchema } from '../../../features/micro-clouds/core/topology.ts';
import { cleanupSchema } from '../../kinds/cleanup/schema.ts';
import { summary, TestOrchestrator } from '../testing/site.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const CLUSTER = 'milan-north-m1';

function keep(site: TestOrchestrator, spec: Record<string, string>) {
  const metadata = { name: 'default' };
  const head = { apiVersion: 'tendril/v1', kind: 'CleanupPolicy', metadata };
  const policy = cleanupSchema.parse({ ...head, spec });
  const resource = { kind: 'CleanupPolicy', name: 'default', labels: {}, spec: policy.spec };
  return site.request({ type: 'applyResource', ...resource });
}

function apply(site: TestOrchestrator, node = 'pi') {
  const spec = topologySpecSchema.parse({ regions: { north: { m1: { nodes: { [node]: {} } } } } });
  const topology = { kind: 'Topology', name: 'milan', labels: {}, spec };
  return site.request({ type: 'applyResource', ...topology });
}

/** A home whose topology `milan` has one cluster, with the node `pi`. */
function formed(): TestOrchestrator {
  const site = new TestOrchestrator();
  site.freeNode('pi');
  apply(site);
  const { number } =
    site.core.state.part(Formations).clusters.get(CLUSTER)?.formation ?? expect.fail();
  const key = 'f'.repeat(64);
  const found = { type: 'foundCluster', node: 'pi', number, url: 'https://pi:7443' } as const;
  site.request({ ...found, caFingerprint: key, publicKeyFingerprint: key });
  connect(site);
  connect(site); // confirms that it is open to data
  expect(phaseOf(site)).toBe('READY');
  return site;
}

function connect(site: TestOrchestrator): void {
  const { number } =
    site.core.state.part(Formations).clusters.get(CLUSTER)?.formation ?? expect.fail();
  const hello = { type: 'hello', protocol: 1, session: 's', kind: 'cluster' } as const;
  site.step({
    type: 'childMessageReceived',
    child: CLUSTER,
    message: {
      ...hello,
      software: site.software,
      epoch: 'e1',
      version: 0,
      instances: [],
      summary: summary('pi'),
      formation: { number, missing: [], ownServices: 0 },
    },
  });
}

function phaseOf(site: TestOrchestrator): string | undefined {
  const record = site.core.state.resource('Topology', 'milan');
  return record && topologyView(record, site.core.viewContext(site.nowMs)).phase;
}

function passHours(site: TestOrchestrator, hours: number): void {
  for (let hour = 0; hour < hours; hour++) {
    site.nowMs += HOUR_MS;
    connect(site);
    site.pass(500);
    connect(site); // confirms that it is closed, if the cleanup has asked for that
  }
}

function passOnline(site: TestOrchestrator, ms: number): void {
  for (let passed = 0; passed < ms && phaseOf(site) !== undefined; passed += 2_000) {
    connect(site);
    site.pass(2_000);
  }
}

const orphan = { type: 'orphanTopology', name: 'milan' } as const;
const operationsOf = (site: TestOrchestrator) =>
  [...site.core.state.part(Formations).operations.values()].map(({ action, state }) => [
    action,
    state,
  ]);

test('a topology that is deleted with --orphan keeps its clusters, and can get them back', () => {
  const site = formed();
  const clusters = JSON.stringify([...site.core.state.part(Formations).clusters]);
  expect(site.request(orphan)).toMatchObject({ value: { effect: 'deleted' } });
  expect(phaseOf(site)).toBe('ORPHANED');
  site.pass(MINUTE_MS, 'pi');
  expect(apply(site)).toMatchObject({ value: { effect: 'changed' } });
  expect(phaseOf(site)).toBe('READY');
  expect(JSON.stringify([...site.core.state.part(Formations).clusters])).toBe(clusters);
  expect(operationsOf(site)).toEqual([['form', 'CREATED']]);
});

test('a topology without clusters, or that is changing, has none to leave behind', () => {
  const site = new TestOrchestrator();
  expect(site.request(orphan)).toMatchObject({ error: { code: 'not_found' } });
  site.freeNode('pi');
  apply(site);
  expect(site.request(orphan)).toMatchObject({ error: { code: 'conflict' } });
});

test('orphans end after the time of the policy, and not without one', () => {
  const site = formed();
  site.request(orphan);
  passHours(site, 25);
  passOnline(site, 2 * MINUTE_MS);
  expect(phaseOf(site)).toBe('ORPHANED');
  keep(site, { orphans: '2000h' });
  passOnline(site, 2 * MINUTE_MS);
  expect(phaseOf(site)).toBe('ORPHANED');
  site.step({ type: 'childLinkClosed', child: CLUSTER });
  keep(site, { orphans: '24h' });
  site.pass(2 * MINUTE_MS);
  expect(phaseOf(site)).toBe('ORPHANED'); // topology/keeps-data
  passOnline(site, 2 * MINUTE_MS);
  expect(site.core.state.part(Formations).clusters.size).toBe(0);
  expect(phaseOf(site)).toBeUndefined();
});

test('a clock that jumps a year ahead and stays there for a day ends no orphans', () => {
  const site = formed();
  keep(site, { orphans: '7d' });
  site.request(orphan);
  passHours(site, 13);
  site.setClock(site.nowMs + 365 * 24 * HOUR_MS);
  passHours(site, 30);
  passOnline(site, 2 * MINUTE_MS);
  expect(site.core.state.part(Formations).clusters.size).toBe(1);
  expect(phaseOf(site)).toBe('ORPHANED');
});

test('operations are forgotten after the time of the policy, except the last of a topology', () => {
  const site = formed();
  apply(site, 'nope');
  site.pass(MINUTE_MS, 'pi');
  expect(operationsOf(site)).toEqual([
    ['form', 'CREATED'],
    ['change', 'FAILED'],
  ]);
  keep(site, { operations: '1h' });
  const written = site.entries.length;
  site.pass(2 * MINUTE_MS, 'pi');
  expect(site.entries).toHaveLength(written); // nothing is due
  site.nowMs += HOUR_MS;
  site.pass(2 * MINUTE_MS);
  expect(operationsOf(site)).toEqual([['change', 'FAILED']]);
});

test('the use of nodes is remembered for the time of the policy', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const retentionMs = () => site.core.viewContext(0).uses.view('n1', 0).retentionMs;
  expect(retentionMs()).toBe(24 * HOUR_MS);
  keep(site, { metrics: '2h' });
  expect(retentionMs()).toBe(2 * HOUR_MS);
});

/** What children were told last about unused images. */
const toldImages = (site: TestOrchestrator) =>
  site.saidToChildren.flatMap(({ imageRetentionMs: ms }) => (ms === undefined ? [] : ms)).at(-1);

test('nodes learn with their next heartbeat how long they keep unused images', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  expect(toldImages(site)).toBeNull();
  keep(site, { images: '7d' });
  site.report('n1');
  expect(toldImages(site)).toBe(7 * 24 * HOUR_MS);
  const messages = site.saidToChildren.length;
  site.report('n1');
  expect(site.saidToChildren).toHaveLength(messages);
  site.request({ type: 'deleteResource', kind: 'CleanupPolicy', name: 'default' });
  site.report('n1');
  expect(toldImages(site)).toBeNull();
});

test('a cluster passes on what its parent says about images, unless it has a policy itself', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.fromParent();
  const desired = { type: 'desired', session: 'up', epoch: 'p', from: 1, to: 1 } as const;
  const message = { ...desired, more: false, set: [], unset: [], heartbeatMs: 1_000 };
  site.step({ type: 'uplinkMessageReceived', message: { ...message, imageRetentionMs: HOUR_MS } });
  site.pass(2 * MINUTE_MS, 'n1');
  expect(toldImages(site)).toBe(HOUR_MS);
  const written = site.entries.length;
  site.pass(2 * MINUTE_MS, 'n1');
  expect(site.entries).toHaveLength(written);
  keep(site, { images: '7d' });
  site.report('n1');
  expect(toldImages(site)).toBe(7 * 24 * HOUR_MS);
});

test('there is one policy, with times that have a unit', () => {
  const policy = (name: string, spec: object) =>
    cleanupSchema.safeParse({
      apiVersion: 'tendril/v1',
      kind: 'CleanupPolicy',
      metadata: { name },
      spec,
    });
  expect(policy('default', { images: '7d' }).success).toBe(true);
  for (const [name, spec] of [
    ['mine', {}],
    ['default', { images: '7' }],
    ['default', { metrics: '31d' }],
    ['default', { orphans: '0s' }],
  ] as const)
    expect(policy(name, spec).success, JSON.stringify([name, spec])).toBe(false);
});
