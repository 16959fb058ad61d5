/** Topologies at the home of free nodes. The simulation of formations has the clusters as well. */
import { describe, expect, test } from 'vitest';
import { BUILT_IN_ROLES } from '../../../../core/access/permissions.ts';
import { must } from '../../../../core/base/assert.ts';
import { namespaceOf } from '../../../../core/base/namespaces.ts';
import { withFullNames } from '../../../../core/kinds/references.ts';
import { refuseEscalation } from '../../../../core/orchestrator/access/escalation.ts';
import { summary, TestOrchestrator, web } from '../../../../core/orchestrator/testing/site.ts';
import { dataRecord } from '../../../../data/core/testing.ts';
import { queueSchema } from '../../../tasks/core/kinds/queue/schema.ts';
import type { Formation, FormationReport } from '../formation.ts';
import { topologySpecSchema } from '../topology.ts';
import { explainWait } from './formation-waits.ts';
import { Formations } from './formations.ts';
import { operationView } from './operation-view.ts';

const KEY = 'f'.repeat(64);

function pool(...nodes: readonly string[]): TestOrchestrator {
  const site = new TestOrchestrator();
  for (const node of nodes) site.freeNode(node);
  return site;
}

function apply(site: TestOrchestrator, name: string, ...nodes: readonly string[]) {
  const m1 = { nodes: Object.fromEntries(nodes.map((node) => [node, {}])) };
  const written = topologySpecSchema.parse({ regions: { north: { m1 } } });
  const spec = withFullNames('Topology', written, namespaceOf(name));
  return site.request({ type: 'applyResource', kind: 'Topology', name, labels: {}, spec });
}

const operationsOf = (site: TestOrchestrator) =>
  [...site.core.state.part(Formations).operations.values()].map(operationView);

/** The last formation that was sent to any child. */
const sentFormation = (site: TestOrchestrator): Formation | undefined =>
  site.saidToChildren.findLast(({ formation }) => formation)?.formation;

describe('a topology', () => {
  test('reserves its nodes, and tells them which of them founds the cluster', () => {
    const site = pool('a', 'b', 'c');
    expect(apply(site, 'milan', 'a', 'b')).toMatchObject({ value: { effect: 'created' } });
    expect(sentFormation(site)).toMatchObject({ cluster: 'milan-north-m1', founder: 'a' });
    expect(operationsOf(site)).toMatchObject([{ action: 'form', state: 'IN_PROGRESS' }]);
  });

  test('never takes the cluster of another namespace that has the same name', () => {
    const site = pool('a', 'b');
    for (const name of ['shop', 'shop-eu'])
      site.request({ type: 'applyResource', kind: 'Namespace', name, labels: {}, spec: {} });
    apply(site, 'eu-milan.shop', 'a');
    apply(site, 'milan.shop-eu', 'b');
    const clusters = [...site.core.state.part(Formations).clusters.values()];
    expect(clusters.map(({ formation, topology }) => [formation.cluster, topology])).toEqual([
      ['shop-eu-milan-north-m1', 'eu-milan.shop'],
      ['shop-eu-milan-north-m1-2', 'milan.shop-eu'],
    ]);
  });

  test('starts nothing when it is applied again in another order', () => {
    const site = pool('a', 'b');
    apply(site, 'milan', 'a', 'b');
    expect(apply(site, 'milan', 'b', 'a')).toMatchObject({ value: { effect: 'unchanged' } });
    expect(operationsOf(site)).toHaveLength(1);
  });

  test('cannot be changed until its operation has ended, but deleted', () => {
    const site = pool('a', 'b');
    apply(site, 'milan', 'a');
    expect(apply(site, 'milan', 'b')).toMatchObject({ error: { code: 'conflict' } });
    site.request({ type: 'deleteResource', kind: 'Topology', name: 'milan' });
    expect(operationsOf(site)[0]).toMatchObject({
      state: 'FAILED',
      reason: 'the topology was deleted',
    });
  });

  test('gets all nodes or none, and says who has them (formation/reserve-all-or-none)', () => {
    const site = pool('a', 'b', 'c');
    apply(site, 'milan', 'a', 'b');
    apply(site, 'rome', 'b', 'c');
    site.pass(15_000, 'a', 'b', 'c');
    const [, second] = operationsOf(site);
    expect(second).toMatchObject({
      state: 'FAILED',
      reason: expect.stringContaining('b belongs to milan-north-m1'),
    });
    expect(site.core.state.part(Formations).holderOf('c')).toBeNull();
  });

  test('names nodes that are not in the pool', () => {
    const site = pool('a');
    apply(site, 'milan', 'a', 'nope');
    site.pass(15_000, 'a');
    expect(operationsOf(site)[0]).toMatchObject({
      state: 'FAILED',
      reason: 'north/m1: nope is not in the pool',
    });
  });
});

const spec = (cluster: object, more: object = {}) =>
  topologySpecSchema.parse({ regions: { north: { m1: cluster } }, ...more });

const statesOf = (site: TestOrchestrator) =>
  Object.fromEntries(operationsOf(site).map(({ state, topology }) => [topology, state]));

/** With two of its nodes, in a cluster that is complete. */
function siteWithCluster(...nodes: readonly string[]) {
  const site = pool(...nodes);
  const wanted = spec({ select: 'os!=x', count: 2 });
  const name = 'milan';
  site.request({ type: 'applyResource', kind: 'Topology', name, labels: {}, spec: wanted });
  const formed = () => must(site.core.state.part(Formations).clusters.get('milan-north-m1'), name);
  const { founder: node = '', number } = formed().formation;
  const keys = { caFingerprint: KEY, publicKeyFingerprint: KEY };
  site.request({ type: 'foundCluster', node, number, url: 'https://a:7443', ...keys });
  const hello = { type: 'hello', protocol: 1, kind: 'cluster', epoch: 'e1', version: 0 } as const;
  /** The cluster reports that it follows its current formation. */
  const confirm = (more: Partial<FormationReport> = {}) =>
    site.step({
      type: 'childMessageReceived',
      child: 'milan-north-m1',
      message: {
        ...hello,
        session: `s${formed().formation.number}`,
        software: site.software,
        instances: [],
        summary: summary('a'),
        formation: { number: formed().formation.number, missing: [], ownServices: 0, ...more },
      },
    });
  confirm();
  expect(statesOf(site)).toEqual({ milan: 'IN_PROGRESS' }); // it has yet to open to data
  confirm();
  expect(statesOf(site)).toEqual({ milan: 'CREATED' });
  return { site, formed, confirm };
}

test('a node that is removed from the home gets a successor at once', () => {
  const { confirm, formed, site } = siteWithCluster('a', 'b', 'c');
  site.request({ type: 'removeChild', child: 'b' });
  expect(formed().formation.closed).toEqual(['b']); // topology/closed-before-release
  confirm();
  expect(formed().formation.members.map((member) => member.node)).toEqual(['a', 'c']);
});

test('a cluster can advance the shared numbers after a restore, but not exhaust them', () => {
  const { confirm, formed, site } = siteWithCluster('a', 'b', 'c');
  confirm({ number: 5_000 });
  expect(formed().formation.number).toBe(5_001);
  confirm({ number: Number.MAX_SAFE_INTEGER });
  apply(site, 'rome', 'c');
  expect(site.core.state.part(Formations).nextNumber).toBeLessThan(1_000_000);
});

test('ended operations keep neither long reasons nor earlier specs', () => {
  const { site } = siteWithCluster('a', 'b', 'c');
  const namesOf = (length: number) => Array.from({ length }, (_, at) => `missing-${at}`);
  const sizeOf = () => JSON.stringify(site.core.state.part(Formations)).length;
  site.pass(15_000, 'a', 'b', 'c');
  apply(site, 'milan', ...namesOf(200));
  const before = sizeOf();
  apply(site, 'milan', ...namesOf(201));
  expect(operationsOf(site).at(-1)).toMatchObject({ state: 'FAILED' });
  expect(sizeOf() - before).toBeLessThan(2_600);
  expect(() => apply(site, 'milan', ...namesOf(10_001))).toThrow('at most 10000 nodes');
});

test('a closed node is not released while a container is starting on it', () => {
  const { confirm, formed, site } = siteWithCluster('a', 'b', 'c');
  site.request({ type: 'removeChild', child: 'b' });
  confirm({ starting: ['b'] });
  expect(formed().formation.members.map((member) => member.node)).toEqual(['a', 'b']);
  expect(explainWait(site.core.viewContext(site.nowMs), 'milan')).toContain(
    'b is still starting a container',
  );
  confirm();
  expect(formed().formation.members.map((member) => member.node)).toEqual(['a', 'c']);
});

test('a topology that ends cannot be applied before its end', () => {
  const { site } = siteWithCluster('a', 'b');
  site.pass(10_000, 'a'); // the other node is silent, so the end waits for it
  site.request({ type: 'deleteResource', kind: 'Topology', name: 'milan' });
  const same = { name: 'milan', labels: {}, spec: spec({ select: 'os!=x', count: 2 }) };
  expect(site.request({ type: 'applyResource', kind: 'Topology', ...same })).toMatchObject({
    error: { what: expect.stringContaining('is deleting milan') },
  });
});

test('a successor that cannot join is not tried again and again', () => {
  const { confirm, formed, site } = siteWithCluster('a', 'b', 'c');
  site.request({ type: 'removeChild', child: 'b' });
  confirm();
  for (let second = 0; second < 60; second += 1) {
    const { number } = formed().formation;
    const report = { type: 'reportFormationProblem', node: 'c', number } as const;
    site.request({ ...report, reason: 'the disk is full' });
    site.pass(1_000, 'a', 'c');
  }
  expect(operationsOf(site).map(({ action, state }) => `${action} ${state}`)).toEqual([
    'form CREATED',
    'replace FAILED',
  ]);
});

test('a node that says again why it cannot join changes nothing, and controls no terminal', () => {
  const site = pool('a');
  apply(site, 'milan', 'a');
  const { number = 0 } = sentFormation(site) ?? {};
  const report = {
    type: 'reportFormationProblem',
    node: 'a',
    number,
    reason: 'x\u001b[2J',
  } as const;
  expect(site.request(report)).toMatchObject({ value: { effect: 'changed' } });
  expect(site.request(report)).toMatchObject({ value: { effect: 'unchanged' } });
  expect(site.core.state.part(Formations).clusterOf('a')?.problems).toEqual([
    { node: 'a', reason: 'x [2J' },
  ]);
});

describe('topologies of one file', () => {
  const applyBoth = (site: TestOrchestrator, milan: object, rome: object) =>
    site.request({
      type: 'applyTopologies',
      items: [
        { name: 'milan', labels: {}, spec: spec(milan) },
        { name: 'rome', labels: {}, spec: spec(rome) },
      ],
    });

  test('reserve their nodes together', () => {
    const site = pool('a', 'b', 'c');
    const answer = applyBoth(site, { nodes: { a: {} } }, { select: 'memory>=1Gi', count: 2 });
    expect(answer).toMatchObject({ value: { effects: ['created', 'created'] } });
    expect(statesOf(site)).toEqual({ milan: 'IN_PROGRESS', rome: 'IN_PROGRESS' });
    expect(site.core.state.part(Formations).holderOf('b')?.topology).toBe('rome');
  });

  test('get all nodes or none (formation/reserve-all-or-none)', () => {
    const site = pool('a', 'b');
    applyBoth(site, { nodes: { a: {} } }, { select: 'memory>=1Gi', count: 2 });
    site.pass(15_000, 'a', 'b');
    expect(statesOf(site)).toEqual({ milan: 'FAILED', rome: 'FAILED' });
    expect(site.core.state.part(Formations).holderOf('a')).toBeNull();
  });

  test('fail together', () => {
    const site = pool('a', 'b');
    applyBoth(site, { nodes: { a: {} } }, { nodes: { b: {} } });
    site.pass(200_000, 'a', 'b');
    expect(statesOf(site)).toEqual({ milan: 'FAILED', rome: 'FAILED' });
    expect(operationsOf(site).map(({ reason }) => reason)).toContainEqual(
      expect.stringMatching(/^(milan|rome) has failed: /),
    );
  });

  test('are applied only if none is refused', () => {
    const site = pool('a', 'b');
    apply(site, 'rome', 'b');
    const answer = applyBoth(site, { nodes: { a: {} } }, { nodes: { a: {}, b: {} } });
    expect(answer).toMatchObject({ error: { code: 'conflict' } });
    expect(site.core.state.resource('Topology', 'milan')).toBeUndefined();
  });
});

describe('a queue', () => {
  const addQueue = (site: TestOrchestrator, operations: object) =>
    site.request({
      type: 'applyResource',
      kind: 'Queue',
      name: 'slow',
      labels: {},
      spec: queueSchema.parse({
        apiVersion: 'tendril/v1',
        kind: 'Queue',
        metadata: { name: 'slow' },
        spec: { operations },
      }).spec,
    });
  const applyQueued = (site: TestOrchestrator, name: string, node: string) =>
    site.request({
      type: 'applyResource',
      kind: 'Topology',
      name,
      labels: {},
      spec: spec({ nodes: { [node]: {} } }, { queue: 'slow' }),
    });

  test('has to exist', () => {
    expect(applyQueued(pool('a'), 'milan', 'a')).toMatchObject({
      error: { details: [{ field: 'spec.queue', message: 'there is no queue slow' }] },
    });
  });

  test('limits how many operations run at once', () => {
    const site = pool('a', 'b');
    addQueue(site, { maxWorkers: 1 });
    applyQueued(site, 'milan', 'a');
    applyQueued(site, 'rome', 'b');
    site.pass(5_000, 'a', 'b');
    expect(statesOf(site)).toEqual({ milan: 'IN_PROGRESS', rome: 'PENDING' });
    addQueue(site, { maxWorkers: 2 });
    site.pass(1_000, 'a', 'b');
    expect(statesOf(site)).toEqual({ milan: 'IN_PROGRESS', rome: 'IN_PROGRESS' });
  });

  test('limits how soon one begins after the other', () => {
    const site = pool('a', 'b');
    addQueue(site, { capacity: 1, fillInterval: '10s' });
    applyQueued(site, 'milan', 'a');
    applyQueued(site, 'rome', 'b');
    site.pass(9_000, 'a', 'b');
    expect(statesOf(site)).toMatchObject({ rome: 'PENDING' });
    site.pass(2_000, 'a', 'b');
    expect(statesOf(site)).toMatchObject({ rome: 'IN_PROGRESS' });
  });

  test('lets others begin however many topologies end', () => {
    const site = pool('a');
    addQueue(site, { capacity: 1, fillInterval: '1h' });
    for (const name of ['milan', 'rome']) {
      applyQueued(site, name, 'nope');
      site.pass(15_000, 'a');
      site.request({ type: 'deleteResource', kind: 'Topology', name });
    }
    applyQueued(site, 'turin', 'a');
    expect(statesOf(site)).toMatchObject({ turin: 'IN_PROGRESS' });
  });

  test('tries an operation again that cannot get its nodes', () => {
    const site = pool('a');
    addQueue(site, { retry: { delay: 'linear', first: '20s', limit: 2 } });
    applyQueued(site, 'milan', 'b');
    site.pass(15_000, 'a');
    expect(statesOf(site)).toEqual({ milan: 'PENDING' });
    site.freeNode('b');
    site.pass(25_000, 'a', 'b');
    expect(statesOf(site)).toEqual({ milan: 'IN_PROGRESS' });
  });
});

test.each([
  ['promoteTopology', 'old', 'canary'],
  ['revertTopology', 'canary', 'old'],
] as const)('%s needs the permission for the volumes in the %s cluster', (type, ended, kept) => {
  const { state } = siteWithCluster('a', 'b').site.core;
  const goal = must(state.part(Formations).goals.get('milan'), 'a goal');
  const named = (name: string) => ({ ...must(goal.clusters[0], 'a cluster'), name });
  const resource = must(state.resource('Topology', 'milan'), 'a topology');
  const beforeCanary = { clusters: [named('old')], resource };
  state
    .part(Formations)
    .putGoal('milan', { ...goal, beforeCanary, clusters: [ended, kept].map(named) });
  const grants = [{ permissions: BUILT_IN_ROLES.operator, namespaces: ['default'], level: 0 }];
  const codes = [kept, ended].map((child) => {
    state.volumes.add(dataRecord('db.blog/data', child));
    return refuseEscalation(state, { name: 'ada', grants }, { type, name: 'milan' })?.code;
  });
  expect(codes).toEqual([undefined, 'forbidden']);
});

test('the labels of a cluster leave space for those that every member gets', () => {
  const parse = (length: number) => {
    const labels = Object.fromEntries(Array.from({ length }, (_, at) => [`l${at}`, 'x']));
    return topologySpecSchema.safeParse({
      regions: { north: { m1: { labels, nodes: { a: {} } } } },
    });
  };
  expect([parse(61).success, parse(62).success]).toEqual([true, false]);
});

test('a topology that ends is told to stop its work at once', () => {
  const site = pool('a');
  apply(site, 'milan', 'a');
  const stop = { stopsWork: true, isForced: false } as const;
  site.request({ type: 'dissolveTopology', name: 'milan', ...stop });
  const operation = [...site.core.state.part(Formations).operations.values()].at(-1);
  expect(operation).toMatchObject({ action: 'dissolve', stopsWork: true });
});

test('an operator cannot end a cluster that has a volume of another namespace', () => {
  const site = pool('a');
  const [name, kind] = ['milan.shop', 'Topology'];
  site.request({ type: 'applyResource', kind: 'Namespace', name: 'shop', labels: {}, spec: {} });
  apply(site, name, 'a');
  const { state } = site.core;
  const regions = { north: { m1: { nodes: { b: {} } } } };
  const spec = topologySpecSchema.parse({ regions, strategy: { type: 'recreate' } });
  const rolling = (north: object) => topologySpecSchema.parse({ regions: { north } });
  const [renamed, onDemand] = [
    rolling({ m2: { nodes: { a: {} } } }),
    rolling({ m1: { nodes: { a: {} }, leadership: 'on-demand' } }),
  ];
  const requests = [
    { type: 'applyResource', kind, name, labels: {}, spec: renamed },
    { type: 'applyResource', kind, name, labels: {}, spec: onDemand },
    { type: 'dissolveTopology', name, stopsWork: true, isForced: true },
    { type: 'deleteResource', kind, name },
    { type: 'applyResource', kind, name, labels: {}, spec },
    { type: 'applyTopologies', items: [{ name, labels: {}, spec }] },
  ] as const;
  const refusalsFor = (...namespaces: string[]) => {
    const grants = [{ permissions: BUILT_IN_ROLES.operator, namespaces, level: 0 }];
    return requests.flatMap((one) => refuseEscalation(state, { name: 'ada', grants }, one) ?? []);
  };
  state.volumes.add(dataRecord('db.shop/data', 'shop-milan-north-m1'));
  expect(refusalsFor('shop')).toEqual([]);
  state.volumes.add(dataRecord('db.blog/data', 'shop-milan-north-m1'));
  const what = 'shop-milan-north-m1 has a volume that ada may not delete';
  expect(refusalsFor('shop')).toMatchObject(requests.map(() => ({ code: 'forbidden', what })));
  expect(refusalsFor('shop', 'blog')).toEqual([]);
});

test.each([
  ['web', 'web-1'],
  ['web.blog', 'an instance of another namespace'],
])('a topology that waits for %s calls it %s', (service, name) => {
  const { site } = siteWithCluster('a', 'b');
  site.request({ type: 'applyResource', kind: 'Namespace', name: 'blog', labels: {}, spec: {} });
  site.request(web({ replicas: 1 }, service));
  site.request({ type: 'drainChild', child: 'milan-north-m1', draining: true });
  const reason = explainWait(site.core.viewContext(site.nowMs), 'milan');
  expect(reason).toContain(`${name} must move elsewhere`);
});

test.each(['milan-north-m1', 'milan-north-m1-2'])(
  'values/names-need-tokens: only an administrator adds a cluster that could be the Site %s',
  (declared) => {
    const site = pool('a');
    site.request({ type: 'applyResource', kind: 'Site', name: declared, labels: {}, spec: {} });
    const spec = topologySpecSchema.parse({ regions: { north: { m1: { nodes: { a: {} } } } } });
    const refusalsFor = (role: 'admin' | 'operator', name: string) => {
      const grants = [{ permissions: BUILT_IN_ROLES[role], namespaces: null, level: 0 }];
      const item = { name, labels: {}, spec };
      const requests = [
        { type: 'applyResource', kind: 'Topology', ...item },
        { type: 'applyTopologies', items: [item] },
      ] as const;
      return requests.flatMap(
        (one) => refuseEscalation(site.core.state, { name: 'ada', grants }, one) ?? [],
      );
    };
    expect(refusalsFor('operator', 'milan')).toHaveLength(2);
    expect([...refusalsFor('admin', 'milan'), ...refusalsFor('operator', 'rome')]).toEqual([]);
    apply(site, 'milan', 'a');
    expect(refusalsFor('operator', 'milan')).toEqual([]);
  },
);
