/** Releases side by side: what an earlier one cannot do is neither given to it nor stored. */
import { expect, test } from 'vitest';
import { withFeatures } from '../model/features.ts';
import type { ClientRequest } from '../model/requests.ts';
import { TestOrchestrator, web } from './testing/site.ts';

const CONFIG: ClientRequest = {
  type: 'applyResource',
  kind: 'Config',
  name: 'settings',
  labels: {},
  spec: { data: { LEVEL: 'info' } },
};
const WITH_FILES = web({ replicas: 1, configs: [{ name: 'settings', folder: 'conf' }] });

test('release 0.1 accepts the version with all features', () => {
  expect(withFeatures('0.1.0').length).toBeLessThanOrEqual(64);
});

test('an instance with files goes only to nodes that support them', () => {
  const site = new TestOrchestrator();
  site.software = '0.1.0';
  site.node('old');
  site.request(CONFIG);
  site.request(WITH_FILES);
  expect(site.view('web-1').reason).toBe('old runs tendril 0.1.0, which does not support configs');
  site.software = withFeatures('0.2.0');
  site.node('new');
  site.step({ type: 'timePassed' });
  expect(site.view('web-1').child).toBe('new');
});

test('an instance with health checks goes only to nodes that support them', () => {
  const site = new TestOrchestrator();
  site.software = '0.1.0+configs';
  site.node('old');
  site.request(web({ replicas: 1, health: { liveness: { command: ['ok'] } } }));
  expect(site.view('web-1').reason).toBe('old runs tendril 0.1.0, which does not support health');
  site.software = withFeatures('0.2.0');
  site.node('new');
  site.step({ type: 'timePassed' });
  expect(site.view('web-1').child).toBe('new');
});

const REPLICA = { id: 'b', name: 'b', url: 'https://b:1', publicKeyFingerprint: 'b' } as const;

function addReplica(site: TestOrchestrator): void {
  site.request({
    type: 'createToken',
    id: 'v',
    secretHash: 'h',
    role: 'voter',
    expiresAtMs: null,
    uses: null,
  });
  site.request({
    ...REPLICA,
    type: 'registerReplica',
    role: 'voter',
    works: false,
    tokenId: 'v',
    secretHash: 'h',
  });
}

const upgraded = (software: string): ClientRequest => ({
  type: 'moveReplica',
  id: 'b',
  url: REPLICA.url,
  software,
});

test('a config is refused until all replicas can store it', () => {
  const site = new TestOrchestrator();
  addReplica(site);
  expect(site.request(CONFIG)).toEqual({
    ok: false,
    error: {
      code: 'upgrade_needed',
      what: 'no release that supports configs is reported by b',
      details: [],
    },
  });
  site.request({ type: 'moveReplica', id: 'b', url: REPLICA.url, software: '0.1.0+configs' });
  expect(site.request(web({ health: { liveness: { command: ['ok'] } } }))).toMatchObject({
    error: { code: 'upgrade_needed', what: 'no release that supports health is reported by b' },
  });
  site.request(upgraded(withFeatures('0.2.0')));
  expect(site.request(CONFIG)).toMatchObject({ ok: true });
});

test('a token for free nodes is refused until all replicas know them', () => {
  const site = new TestOrchestrator();
  addReplica(site);
  const token = {
    type: 'createToken',
    id: 'free',
    secretHash: 'h',
    role: 'free',
    expiresAtMs: null,
    uses: null,
  } as const;
  expect(site.request(token)).toMatchObject({ error: { code: 'upgrade_needed' } });
  site.request(upgraded(withFeatures('0.2.0')));
  expect(site.request(token)).toMatchObject({ ok: true });
});

test('a cluster announces what all of its replicas can do, and more after an upgrade', () => {
  const site = new TestOrchestrator();
  addReplica(site);
  const restarts: string[] = [];
  const pass = () => {
    site.nowMs += 500;
    const effects = site.core.step(site.nowMs, { type: 'timePassed' });
    restarts.push(...effects.flatMap((one) => (one.type === 'restartUplink' ? one.reason : [])));
  };
  const announced = () => site.saidToParent.findLast(({ type }) => type === 'hello');
  site.request(upgraded('0.1.0+configs'));
  site.step({ type: 'uplinkOpened', session: 's1' });
  expect(announced()).toMatchObject({ software: 'test+configs' });
  pass();
  expect(restarts).toEqual([]);
  site.request(upgraded(withFeatures('0.2.0')));
  pass();
  expect(restarts).toEqual(['all replicas are upgraded']);
  site.step({ type: 'uplinkOpened', session: 's2' });
  expect(announced()).toMatchObject({ software: withFeatures('test') });
  pass();
  expect(restarts).toHaveLength(1);
});

test('a cluster sends small parts of its hello only if all replicas take them (C6)', () => {
  const root = new TestOrchestrator();
  addReplica(root);
  const takesParts = (cluster: string) => {
    root.cluster(cluster, ['n1']);
    const answers = root.saidToChildren.filter(({ session }) => session.startsWith(cluster));
    return answers.some((answer) => answer.takesParts);
  };
  root.request(upgraded('0.1.0+configs'));
  expect(takesParts('milan')).toBe(false);
  root.request(upgraded(withFeatures('0.2.0')));
  expect(takesParts('turin')).toBe(true);
});

/** web-1 was on n1, and has moved to the node a of a cluster as web-2. */
function moveIntoCluster(site: TestOrchestrator): void {
  site.node('n1');
  site.request(web({ replicas: 1 }));
  site.obey('n1');
  site.cluster('milan', ['a', 'b']);
  site.pass(20_000, 'n1', 'milan');
  site.request({ type: 'migrateInstance', instance: 'web-1', cluster: 'milan', node: 'a' });
  expect(site.told.get('milan')?.get('web-2')?.spec.placement.node).toBe('a');
  site.obey('milan');
  expect(site.on('n1')).toEqual([]);
}

test('after a move to one of its nodes, a cluster can drain this node', () => {
  const root = new TestOrchestrator();
  moveIntoCluster(root);
  const milan = new TestOrchestrator();
  for (const node of ['a', 'b']) milan.node(node);
  for (const assignment of root.saidToChildren.flatMap(({ set }) => set)) {
    if (assignment.id !== 'web-2') continue;
    milan.fromParent(assignment);
    milan.obey('a', 'b');
  }
  expect([milan.on('a'), milan.on('b')]).toEqual([['web-2.1'], []]);
  milan.request({ type: 'drainChild', child: 'a', draining: true });
  expect(milan.on('b')).toEqual(['web-2.2']);
});

test('the target of a move stays in the assignment while a replica cannot forget it', () => {
  const site = new TestOrchestrator();
  addReplica(site);
  site.request(upgraded(withFeatures('0.1.0', ['releases'])));
  moveIntoCluster(site);
  expect(site.told.get('milan')?.get('web-2')?.spec.placement.node).toBe('a');
});
