/** labels/confirmed-for-secrets, with children that claim labels after they have joined. */

import { describe, expect, test } from 'vitest';
import { ImageTable } from '../../../features/images/core/image-table.ts';
import { applicationRequest } from '../../../services/applications/core/testing/manifests.ts';
import { serviceView } from '../../../services/reconcile/core/service-views.ts';
import { TestTree } from '../../../services/sites/core/testing/tree.ts';
import { cipher } from '../../../services/values/core/testing/fleet.ts';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import { kindNamed } from '../../kinds/registry.ts';
import { resolveNames } from '../../kinds/resolve-names.ts';
import { UNCLEAR } from '../../model/messages/summary.ts';
import { summary, TestOrchestrator, web } from '../testing/site.ts';
import { childView } from '../views/views.ts';

const HQ = { zone: 'hq' };
const AT_HQ = { replicas: 'per-node', placement: { labels: HQ } };
const DIGEST = `sha256:${'a'.repeat(64)}`;
const CONFIDENTIAL = {
  secret: { secrets: [{ name: 'bank' }] },
  config: { configs: [{ name: 'bank' }] },
  'pushed image': { runtime: 'container', image: 'pay:1', imageDigest: DIGEST },
};

function apply(root: TestOrchestrator, kindName: string, name: string, spec: object): void {
  const kind = must(kindNamed(kindName), kindName);
  const manifest = { apiVersion: 'tendril/v1', kind: kindName, metadata: { name }, spec };
  const resolved = resolveNames(kind.schema.parse(manifest), 'default');
  const resource = resolved.ok ? resolved.value : expect.fail(JSON.stringify(resolved.error));
  const declared = { ...resource.metadata, spec: resource.spec };
  const result = root.request(kind.applyRequest(kind.seal?.(declared, cipher) ?? declared));
  expect(result).toMatchObject({ ok: true });
}

function withBank(root = new TestOrchestrator()): TestOrchestrator {
  root.runtimes = ['process', 'container'];
  apply(root, 'Secret', 'bank', { data: { PASSWORD: 'password-of-hq' } });
  apply(root, 'Config', 'bank', { data: { IBAN: 'iban-of-hq' } });
  const image = { namespace: 'default', digest: DIGEST, name: 'pay:1', pushedWith: [] };
  const record = { ...image, platforms: [], signedBy: [], tags: ['pay:1'], updatedAtMs: 0 };
  root.core.state.part(ImageTable).put(record);
  return root;
}

function claim(parent: TestOrchestrator, node: string, labels: Record<string, string>): void {
  parent.report(node, [], [], { summary: summary(node, labels, parent.runtimes) });
  parent.pass(1_000, node);
  parent.core.assertPlacer();
}

function confirm(parent: TestOrchestrator, node: string, claims = pending(parent, node)) {
  const result = parent.request({ type: 'labelNode', node, labels: {}, confirm: claims ?? [] });
  parent.pass(500, node);
  return result;
}

const viewsOf = (root: TestOrchestrator) => root.core.viewContext(root.nowMs);
const pending = (root: TestOrchestrator, child: string) =>
  childView(child, viewsOf(root)).pendingLabels;
const viewOfWeb = (root: TestOrchestrator) =>
  serviceView(must(root.core.state.services.get('web'), 'web'), viewsOf(root));
const sentTo = (root: TestOrchestrator) => JSON.stringify(root.saidToChildren);

describe.each(Object.entries(CONFIDENTIAL))('a service with a %s', (_, fields) => {
  test.each(['per-node', 'per-site', 1])(
    'with replicas %s waits for a confirmation',
    (replicas) => {
      const root = withBank();
      root.node('n1');
      root.request(web({ ...AT_HQ, ...fields, replicas }));
      root.request(web({ ...AT_HQ, replicas }, 'plain'));
      claim(root, 'n1', HQ);
      expect(root.on('n1')).toEqual([expect.stringContaining('plain')]);
      expect(pending(root, 'n1')).toEqual(['zone=hq']);
      const reason =
        'has the pending label zone=hq; confirm it with tendril node label n1 --confirm';
      expect(viewOfWeb(root).awaits).toBe(`n1 ${reason}`);
      if (replicas === 1) expect(root.view('web-1').refusals).toMatchObject([{ detail: reason }]);
      else expect(viewOfWeb(root).reason).toBe(`n1 ${reason}`);
      confirm(root, 'n1');
      expect(root.on('n1')).toHaveLength(2);
      expect([pending(root, 'n1'), viewOfWeb(root).awaits]).toEqual([undefined, undefined]);
    },
  );

  test('needs a confirmation at each level above a site in a region', () => {
    const tree = new TestTree();
    const root = withBank(tree.root);
    const south = tree.add('south', 'region');
    const ulm = tree.add('south/ulm');
    ulm.runtimes = root.runtimes;
    tree.pass(8_000);
    root.request(web({ ...AT_HQ, ...fields }));
    claim(ulm, 'box', { tier: 'gold', ...HQ });
    const levels = [
      [root, 'south'],
      [south, 'ulm'],
      [ulm, 'box'],
    ] as const;
    for (const [parent, child] of levels) {
      tree.pass(3_000);
      expect([pending(parent, child), parent.on(child)]).toEqual([['zone=hq'], []]);
      parent.request({ type: 'labelNode', node: child, labels: {}, confirm: ['zone=hq'] });
    }
    tree.pass(3_000);
    expect(ulm.on('box')).toHaveLength(1);
  });
});

test('a new node of a site has pending labels at the root, unless the Site declares them', () => {
  const tree = new TestTree();
  const [root, ulm] = [withBank(tree.root), tree.add('ulm')];
  tree.pass(8_000);
  root.request(web({ ...AT_HQ, ...CONFIDENTIAL.secret, replicas: 'per-site' }));
  ulm.node('new', HQ);
  tree.pass(2_000);
  expect(tree.site('ulm')).toMatchObject({
    pendingLabels: ['tier-', 'zone=hq'],
    releases: [{ state: 'blocked', reason: expect.stringContaining('site label ulm --confirm') }],
  });
  expect(root.on('ulm')).toEqual([]);
  tree.declare('ulm', {}, HQ);
  tree.pass(1_000);
  expect(root.on('ulm')).toHaveLength(1);
});

test.each([['zone'], [UNCLEAR]])('a site gains nothing by leaving %s unclear', (key) => {
  const root = withBank();
  root.cluster('ulm', ['box']);
  root.request(web({ ...AT_HQ, ...CONFIDENTIAL.secret }));
  apply(root, 'Secret', 'file', { data: { KEY: 'key-of-hq' }, nodes: { select: 'zone=hq' } });
  const own = summary('box');
  const groups = own.groups.map((group) => ({ ...group, unclearLabels: [key] }));
  root.report('ulm', [], [], { summary: { ...own, groups } });
  root.pass(1_000, 'ulm');
  expect(pending(root, 'ulm')).toEqual([key]);
  expect(sentTo(root)).not.toContain('of-hq');
});

test.each([
  ['zone=hq', HQ],
  ['zone in (hq,dc)', HQ],
  ['zone!=shop', {}],
  ['!zone', {}],
  ['node=other', { zone: 'shop', node: 'other' }],
  ['site=other', { zone: 'shop', site: 'other' }],
])('the selector %s draws no file and no task with a secret to %o', (select, labels) => {
  const root = withBank();
  root.node('n1', { zone: 'shop' });
  claim(root, 'n1', labels);
  apply(root, 'Secret', 'file', { data: { KEY: 'key-of-hq' }, nodes: { select } });
  const program = { runtime: 'process', command: ['pay'], select };
  for (const [name, fields] of [
    ['one', CONFIDENTIAL.secret],
    ['two', CONFIDENTIAL.config],
  ] as const) {
    apply(root, 'Task', name, { ...program, ...fields });
    const runs = [{ id: `${name}-1`, name }];
    expect(root.request({ type: 'submitRuns', works: [], runs })).toMatchObject({ ok: true });
  }
  root.pass(2_000, 'n1');
  expect(sentTo(root)).not.toContain('of-hq');
  confirm(root, 'n1');
  root.pass(2_000, 'n1');
  // The name of a node takes precedence over such a label.
  for (const text of select === 'node=other' ? [] : ['key', 'password', 'iban'])
    expect(sentTo(root)).toContain(`${text}-of-hq`);
});

test('a site is not sent a secret because it claims to have an older copy', () => {
  const root = withBank();
  root.cluster('ulm', ['box']);
  apply(root, 'Secret', 'file', { data: { KEY: 'key-of-hq' }, nodes: { select: 'zone=hq' } });
  root.contents = [{ id: 'Secret/file', digest: 'old', ready: 1, lacking: 0, examples: [] }];
  root.nowMs += 1;
  root.reconnect('ulm');
  expect(sentTo(root)).not.toContain('of-hq');
});

test.each([
  ['node', CONFIDENTIAL.secret],
  ['cluster', CONFIDENTIAL.secret],
  ['node', { configs: [{ name: 'bank', folder: 'bank', onChange: 'none' }] }],
])('an instance on a %s keeps its version when an update adds %j', (kind, fields) => {
  const root = withBank();
  if (kind === 'node') root.node('c');
  else root.cluster('c', ['c']);
  root.request(web(AT_HQ));
  claim(root, 'c', HQ);
  const run = () => {
    for (let second = 0; second < 15; second++) {
      root.converge('c');
      root.pass(1_000, 'c');
    }
  };
  run();
  root.request(web({ ...AT_HQ, ...fields }));
  run();
  expect(root.states()).toEqual({ 'web-1': 'RUNNING' });
  expect(sentTo(root)).not.toContain('of-hq');
  expect(viewOfWeb(root).awaits).toContain('pending label zone=hq');
  confirm(root, 'c');
  run();
  expect(sentTo(root)).toContain('of-hq');
});

test('a recreate does not stop the instance on a node with a pending label', () => {
  const root = withBank();
  const spec = { ...AT_HQ, replicas: 1, update: { strategy: 'recreate' } };
  root.node('c');
  claim(root, 'c', HQ);
  for (const fields of [{}, CONFIDENTIAL.secret]) {
    root.request(web({ ...spec, ...fields }));
    for (let second = 0; second < 15; second++) {
      root.converge('c');
      root.pass(1_000, 'c');
    }
    expect(root.states()).toEqual({ 'web-1': 'RUNNING' });
  }
});

test('a site gets no member of a release while a pending label withholds one', () => {
  const tree = new TestTree();
  const [root, ulm] = [withBank(tree.root), tree.add('ulm')];
  tree.pass(8_000);
  claim(ulm, 'box', { tier: 'gold', ...HQ });
  const release = (VERSION: string, fields = {}) => {
    const db = { replicas: 'per-site', env: { VERSION }, update: { provenAfter: '1s' } };
    const kitchen = { ...db, placement: AT_HQ.placement, ...fields };
    expect(root.request(applicationRequest('shop', { db, kitchen }))?.ok).toBe(true);
    tree.pass(15_000);
  };
  const sent = () =>
    root.core.state.instancesOn('ulm').map((one) => root.core.state.specOf(one).env.VERSION);
  release('1');
  release('2', CONFIDENTIAL.secret);
  expect(sent()).toEqual(['1', '1']);
  root.request({ type: 'labelNode', node: 'ulm', labels: {}, confirm: ['zone=hq'] });
  tree.pass(3_000);
  expect(sent()).toEqual(['2', '2']);
});

test('a label that an administrator sets needs no confirmation, and replaces the old one', () => {
  const root = withBank();
  root.node('n1', { zone: 'shop' });
  root.request(web({ ...AT_HQ, ...CONFIDENTIAL.secret }));
  root.request({ type: 'labelNode', node: 'n1', labels: HQ });
  root.pass(500, 'n1');
  expect(root.on('n1')).toHaveLength(1);
  expect(root.core.state.children.get('n1')?.confirmedLabels).toEqual(['zone=hq']);
});

test('changing labels write nothing, and confirmations have a limit', () => {
  const root = withBank();
  root.cluster('ulm', ['box']);
  root.request(web({ ...AT_HQ, ...CONFIDENTIAL.secret }));
  root.pass(5_000, 'ulm');
  const before = root.entries.length;
  for (let at = 0; at < 20; at++) claim(root, 'ulm', { ...HQ, [`k${at}`]: 'v' });
  expect(root.entries.slice(before)).toEqual([]);
  const many = Array.from({ length: limits.confirmedLabels }, (_, at) => `k=${at}`);
  expect(confirm(root, 'ulm', many)).toMatchObject({ error: { code: 'limit_reached' } });
});

test('after an upgrade, the first report confirms the labels, and nothing stops', () => {
  const root = withBank();
  root.node('n1', HQ);
  root.request(web({ ...AT_HQ, ...CONFIDENTIAL.secret }));
  root.converge('n1');
  const stored = JSON.stringify(root.core.state, (key, value) =>
    key === 'confirmedLabels' ? undefined : value,
  );
  root.step({ type: 'snapshotRestored', snapshot: stored, index: root.entries.length });
  expect(root.core.state.children.get('n1')?.confirmedLabels).toBeUndefined();
  root.nowMs += 1;
  root.hello('n1', [], HQ);
  root.converge('n1');
  expect([root.states(), pending(root, 'n1')]).toEqual([{ 'web-1': 'RUNNING' }, undefined]);
  claim(root, 'n1', { ...HQ, vault: 'yes' });
  expect(pending(root, 'n1')).toEqual(['vault=yes']);
});
