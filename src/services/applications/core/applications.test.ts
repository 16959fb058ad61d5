/** Applying, rolling back and deleting applications. test/sim has their rollouts. */
import { describe, expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { resolveNames } from '../../../core/kinds/resolve-names.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { applicationKind } from './kind.ts';
import { applicationManifest, applicationRequest, type MemberSpecs } from './testing/manifests.ts';

class Site extends TestOrchestrator {
  constructor(...nodes: readonly string[]) {
    super();
    for (const node of nodes.length > 0 ? nodes : ['n1']) this.node(node);
  }

  apply(members: MemberSpecs, name = 'shop', spread = false) {
    return this.request(applicationRequest(name, members, spread), undefined, 'ada');
  }

  settle(): void {
    const nodes = [...this.core.state.children.keys()];
    for (let turn = 0; turn < 6; turn += 1) {
      this.converge(...nodes);
      this.pass(4_000, ...nodes);
    }
  }

  get shop() {
    return must(applicationKind.view('shop', this.core.viewContext(this.nowMs)), 'shop');
  }

  servicesOn(node: string): string[] {
    return [...(this.told.get(node)?.values() ?? [])].map(({ service }) => service).sort();
  }

  get declared(): string {
    const { resources, services } = JSON.parse(JSON.stringify(this.core.state));
    return JSON.stringify({ resources, services });
  }
}

const CONFIG = { 'Config/motd': { data: { TEXT: 'hello' } } };
const READER = { configs: [{ name: 'motd' }] };
const VOLUME = { volumes: [{ name: 'data', path: 'data' }] };
const refusal = (code: string, what: string) => ({
  error: { code, what: expect.stringContaining(what) },
});

describe('names', () => {
  const resolve = (members: MemberSpecs, name = 'shop') =>
    resolveNames(applicationManifest(name, members), 'default');

  test('members and their references get the prefix, and resolving again changes nothing', () => {
    const till = { ...READER, uses: [{ service: 'db' }, { service: 'mail' }] };
    const first = resolve(
      { ...CONFIG, db: {}, till: { ...till, dependsOn: [{ service: 'db' }] } },
      'shop.x',
    );
    expect(first).toHaveProperty('value.spec.resources.2', {
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name: 'shop-till.x', labels: {} },
      spec: expect.objectContaining({
        configs: [expect.objectContaining({ name: 'shop-motd.x' })],
        dependsOn: [expect.objectContaining({ service: 'shop-db' })],
        uses: [
          expect.objectContaining({ service: 'shop-db.x', names: ['db'] }),
          expect.objectContaining({ service: 'mail.x', names: [] }),
        ],
      }),
    });
    expect(first.ok && resolveNames(first.value, 'default')).toEqual(first);
  });

  test.each([
    [{ db: {}, 'shop-db': {} }, 'already called shop-db'],
    [{ 'db.other': {} }, "application's namespace"],
    [{ ['a'.repeat(60)]: {} }, 'too long'],
    [{ db: {}, web: { uses: [{ service: 'db', names: ['shop-db'] }] } }, 'duplicate name'],
    [{ 'Secret/pay': { site: 'ulm', data: { KEY: 'k' } } }, 'whole fleet'],
  ])('refuses %j', (members, message) => {
    expect(resolve(members)).toMatchObject({
      error: [{ message: expect.stringContaining(message) }],
    });
  });
});

describe('applications/all-or-nothing', () => {
  const NEW = { 'Config/motd': { data: { TEXT: 'new' } }, 'Config/more': { data: {} }, a: READER };
  const port = { ports: [{ name: 'http', hostPort: 8080 }] };

  test.each([
    [{ z: { configs: [{ name: 'missing' }] } }, 'config missing'],
    [{ y: { dependsOn: [{ service: 'z' }] }, z: { dependsOn: [{ service: 'y' }] } }, 'cycle'],
    [{ 'Task/y': { after: ['z'] }, 'Task/z': { after: ['y'] } }, 'cycle'],
    [{ y: port, z: port }, 'both use host port 8080/tcp'],
  ])('one bad member changes nothing: %j', (bad, what) => {
    const site = new Site();
    site.apply({ ...CONFIG, a: READER });
    const before = site.declared;
    expect(site.apply({ ...NEW, ...bad })).toMatchObject(refusal('conflict', what));
    expect(site.declared).toBe(before);
  });

  test('members that may spread cannot depend on each other unless they stay near', () => {
    const apply = (uses: object[]) =>
      new Site().apply({ db: {}, till: { dependsOn: [{ service: 'db' }], uses } }, 'shop', true);
    expect(apply([])).toMatchObject(refusal('conflict', 'another node'));
    expect(apply([{ service: 'db', near: 'node' }])).toMatchObject({ ok: true });
  });

  test('the quota counts the members together', () => {
    const site = new Site();
    const spec = { quota: { instances: 2 } };
    site.request({ type: 'applyResource', kind: 'Namespace', name: 'x', labels: {}, spec });
    expect(site.apply({ a: {}, b: {}, c: {} }, 'shop.x')).toMatchObject(
      refusal('quota_exceeded', 'x'),
    );
    expect(site.apply({ a: {}, b: {} }, 'shop.x')).toMatchObject({ ok: true });
  });

  test('dependencies can be reversed in one step', () => {
    const site = new Site();
    const chain = (first: string, second: string) => ({
      [first]: {},
      [second]: { dependsOn: [{ service: first }] },
      [`Task/${first}`]: {},
      [`Task/${second}`]: { after: [first] },
    });
    site.apply(chain('a', 'b'));
    expect(site.apply(chain('b', 'a'))).toMatchObject({ ok: true });
    expect(site.core.state.resource('Task', 'shop-a')?.spec).toMatchObject({ after: ['shop-b'] });
  });
});

test('a change gives only the affected services one new version each', () => {
  const site = new Site();
  const secret = { 'Secret/pay': { data: { KEY: 'k1' } } };
  const members = { ...CONFIG, ...secret, a: READER, b: READER, c: {} };
  site.apply(members);
  site.settle();
  expect(site.apply(members)).toMatchObject({
    value: { effect: 'unchanged', application: { version: 1 } },
  });
  site.apply({
    ...members,
    'Config/motd': { data: { TEXT: 'bye' } },
    'Secret/pay': { data: { KEY: 'k2' } },
    b: { ...READER, env: { LEVEL: 'debug' } },
  });
  expect([...site.core.state.services.values()].map((one) => one.generation)).toEqual([2, 2, 1]);
  site.settle();
  expect(site.shop.versions[1]).toMatchObject({
    author: 'ada',
    outcome: 'worked',
    generations: { 'shop-a': 2, 'shop-b': 2, 'shop-c': 2 },
    changes: [
      { name: 'shop-motd', fields: [{ field: 'data.TEXT', before: 'hello', after: 'bye' }] },
      { name: 'shop-pay', fields: [{ field: 'secret.KEY' }] },
      { name: 'shop-b', fields: [{ field: 'env.LEVEL', before: null, after: 'debug' }] },
    ],
  });
  expect(JSON.stringify(site.shop)).not.toMatch(/k1|k2/);
});

test('unlisted members are removed, a rollback restores them, and volumes stay', () => {
  const site = new Site();
  site.apply({ ...CONFIG, 'Task/backup': READER, db: VOLUME, till: {} });
  site.settle();
  site.apply({ till: {} });
  site.settle();
  const { state } = site.core;
  const names = () => [
    ...['Config', 'Task'].flatMap((kind) => state.resourcesOf(kind).map(({ name }) => name)),
    ...[...state.services.keys()].sort(),
  ];
  expect([names(), state.volumes.of('shop-db').length]).toEqual([['shop-till'], 1]);
  site.request({ type: 'rollbackApplication', name: 'shop' });
  site.settle();
  expect(names()).toEqual(['shop-motd', 'shop-backup', 'shop-db', 'shop-till']);
  expect(site.shop).toMatchObject({ phase: 'RUNNING', version: 1 });
  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect(restored.servicesOfApplication('shop')).toHaveLength(2);
  site.request({ type: 'deleteApplication', name: 'shop' });
  site.settle();
  expect([names(), state.resourcesOf('Application'), site.on('n1')]).toEqual([[], [], []]);
  expect(state.volumes.of('shop-db')).toHaveLength(1);
});

describe('a failed update', () => {
  const VERSION = (number: number) => ({ env: { VERSION: String(number) } });
  const declaredOf = ({ core }: Site, name: string) => {
    const { generation, replicas, specs } = must(core.state.services.get(`shop-${name}`), name);
    return { ...specs.get(generation), replicas };
  };
  const start = (members: MemberSpecs) => {
    const site = new Site();
    site.apply({ ...members, web: VERSION(1) });
    site.settle();
    return site;
  };
  const crashWeb = (site: Site) => {
    site.converge('n1');
    site.converge('n1');
    site.converge('n1');
    const ids = site.on('n1').filter((id) => id.startsWith('shop-web'));
    site.report(
      'n1',
      ids.map((id) => ({ ...reportOf(id, 'FAILED'), restarts: 9, exitCode: 1 })),
    );
    site.settle();
  };

  test('returns to the last version, even if a member has been stopped for longer', () => {
    const site = start({ db: VERSION(1), debug: VERSION(1) });
    site.request({ type: 'stopService', name: 'shop-debug' });
    const second = { db: VERSION(2), debug: VERSION(2) };
    site.apply({ ...second, web: VERSION(1) });
    site.settle();
    site.apply({ ...second, web: VERSION(3) });
    crashWeb(site);
    expect(site.shop.versions.at(-1)).toMatchObject({ cause: 'failure', sameAs: 2 });
    expect(declaredOf(site, 'db')).toMatchObject(VERSION(2));
  });

  test('restores the configs too if the application was restarted meanwhile', () => {
    const site = start(CONFIG);
    site.apply({ 'Config/motd': { data: { TEXT: 'new' } }, web: VERSION(2) });
    site.request({ type: 'restartApplication', name: 'shop' });
    crashWeb(site);
    expect(site.core.state.resource('Config', 'shop-motd')?.spec).toEqual(CONFIG['Config/motd']);
  });

  test('restores replicas and settings', () => {
    const site = start({ a: {}, b: {} });
    const before = [declaredOf(site, 'a'), declaredOf(site, 'b')];
    const a = { ...VERSION(2), replicas: 0 };
    site.apply({ a, b: { stopGrace: '1s' }, web: VERSION(2) });
    site.apply({ a, b: VERSION(3), web: VERSION(3) });
    crashWeb(site);
    expect([declaredOf(site, 'a'), declaredOf(site, 'b')]).toEqual(before);
  });

  test.each([
    crashWeb,
    (site: Site) => site.request({ type: 'rollbackApplication', name: 'shop' }),
  ])('restores no access that it has revoked, and neither does a rollback: %#', (rollBack) => {
    const site = start({ db: { sharedWith: ['other'] } });
    site.apply({ db: {}, web: VERSION(2) });
    rollBack(site);
    expect(declaredOf(site, 'web')).toMatchObject(VERSION(1));
    expect(declaredOf(site, 'db')).not.toHaveProperty('sharedWith', ['other']);
  });
});

test('a site needs the values of only those members that it runs', () => {
  const site = new TestOrchestrator();
  for (const name of ['ulm', 'graz']) site.cluster(name, ['box']);
  const till = { replicas: 'per-site' };
  // biome-ignore lint/suspicious/noTemplateCurlyInString: a template of a service
  const kiosk = { ...till, env: { ID: '${values.KIOSK}' }, placement: { cluster: 'ulm' } };
  site.request(applicationRequest('shop', { kiosk, till }));
  expect(site.on('graz')).toEqual([expect.stringContaining('shop-till')]);
});

describe('applications/own-members-only', () => {
  test.each<ClientRequest>([
    web({}, 'shop-db'),
    { type: 'deleteService', name: 'shop-db' },
    { type: 'rollbackService', name: 'shop-db' },
    { type: 'deleteResource', kind: 'Config', name: 'shop-motd' },
    { type: 'applyResource', kind: 'Config', name: 'shop-motd', labels: {}, spec: { data: {} } },
  ])('refuses $type for a member', (request) => {
    const site = new Site();
    site.apply({ ...CONFIG, db: {} });
    expect(site.request(request)).toMatchObject(refusal('other_application', 'application shop'));
  });

  test('an application takes neither the name nor the retained data of something else', () => {
    const site = new Site();
    site.request(web({}, 'blog-db'));
    expect(site.apply({ db: {} }, 'blog')).toMatchObject(
      refusal('other_application', 'no application'),
    );
    site.apply({ c: VOLUME }, 'a-b');
    site.settle();
    expect(site.apply({ 'b-c': {} }, 'a')).toMatchObject(
      refusal('other_application', 'application a-b'),
    );
    site.request({ type: 'deleteApplication', name: 'a-b' });
    site.settle();
    expect(site.apply({ 'b-c': VOLUME }, 'a')).toMatchObject(
      refusal('other_application', 'has data'),
    );
    expect(site.apply({ c: VOLUME }, 'a-b')).toMatchObject({ ok: true });
  });

  test.each(['Config', 'Secret'])(
    "an application can use another's %s, but not replace it",
    (kind) => {
      const site = new Site();
      const [own, foreign] = [{ data: { TEXT: 'own' } }, { data: { TEXT: 'foreign' } }];
      site.apply({ [`${kind}/main-key`]: own });
      const stored = site.core.state.resource(kind, 'shop-main-key');
      expect(site.apply({ [`${kind}/key`]: foreign }, 'shop-main')).toMatchObject(
        refusal('other_application', 'belongs to application shop,'),
      );
      const user = { web: { [`${kind.toLowerCase()}s`]: [{ name: 'shop-main-key' }] } };
      expect(site.apply(user, 'blog')).toMatchObject({ ok: true });
      expect(site.request({ type: 'deleteApplication', name: 'shop' })).toMatchObject(
        refusal('conflict', 'service blog-web uses it'),
      );
      site.request({ type: 'deleteApplication', name: 'blog' });
      expect(site.core.state.resource(kind, 'shop-main-key')).toEqual(must(stored, 'the resource'));
    },
  );

  test('a config that another service uses is updated for it, and is not removed', () => {
    const site = new Site();
    site.apply(CONFIG);
    site.request(web({ configs: [{ name: 'shop-motd' }] }));
    site.apply({ 'Config/motd': { data: { TEXT: 'bye' } } });
    expect(site.core.state.services.get('web')?.generation).toBe(2);
    expect(site.apply({})).toMatchObject(refusal('conflict', 'service web uses it'));
  });
});

describe('applications/one-home', () => {
  const cpu = (amount: number) => ({ resources: { cpu: amount } });

  test('the members go to the one node where all of them fit, unless they may spread', () => {
    const site = new Site('n1', 'n2');
    site.request(web({ replicas: 1, placement: { node: 'n1' }, ...cpu(0.4) }));
    site.apply({ a: cpu(0.4), b: cpu(0.4) });
    expect(site.servicesOn('n2')).toEqual(['shop-a', 'shop-b']);
    site.apply({ a: cpu(0.5), b: cpu(0.2) }, 'blog');
    site.pass(1_000, 'n1', 'n2');
    expect(site.servicesOn('n1')).toEqual(['web']);
    site.apply({ a: cpu(0.5), b: cpu(0.2) }, 'blog', true);
    site.pass(1_000, 'n1', 'n2');
    expect([...site.servicesOn('n1'), ...site.servicesOn('n2')]).toHaveLength(5);
  });

  test.each(['n1', 'n2'])('an application that a user moves to the site goes to %s', (node) => {
    const source = new Site();
    source.apply({ a: {}, b: {} });
    const site = new Site('n1', 'n2');
    site.fromParent(
      ...[...(source.told.get('n1')?.values() ?? [])].map((one) => ({ ...one, node })),
    );
    expect(site.servicesOn(node)).toEqual(['shop-a', 'shop-b']);
  });

  test.each([
    ['moves as a whole', {}, 0],
    ['stays with its data', VOLUME, 2],
  ])('on a drain, an application %s', (_, db, left) => {
    const site = new Site('n1', 'n2', 'n3');
    site.apply({ a: {}, db });
    site.settle();
    const nodes = () => ['n1', 'n2', 'n3'].filter((node) => site.on(node).length > 0);
    const [home = ''] = nodes();
    site.request({ type: 'drainChild', child: home, draining: true });
    site.settle();
    expect([site.on(home).length, nodes().length]).toEqual([left, 1]);
  });

  test('an application that is applied again returns to its data', () => {
    const site = new Site('n2');
    site.apply({ a: {}, db: VOLUME });
    site.settle();
    site.request({ type: 'deleteApplication', name: 'shop' });
    site.request(web({ replicas: 1, ...cpu(0.5) }));
    site.node('n1');
    site.settle();
    site.apply({ a: {}, db: VOLUME });
    expect(site.servicesOn('n2')).toEqual(['shop-a', 'shop-db', 'web']);
  });
});
