import { describe, expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { applicationRequest } from '../../../services/applications/core/testing/manifests.ts';
import { TestTree } from '../../../services/sites/core/testing/tree.ts';
import { taskKind } from '../../tasks/core/kinds/task/kind.ts';
import { AlertTable } from './alerts.ts';
import { alertKind } from './kind.ts';
import { activeAlertOf, describeAlert } from './problems.ts';
import { alertSpecSchema } from './schema.ts';

const MINUTE_MS = 60_000;
const READABLE = { seal: String, open: String, digest: String };

const alertsOf = ({ core }: TestOrchestrator) =>
  [...core.state.part(AlertTable).problems.values()].map(activeAlertOf).map(describeAlert);

function sealed(spec: object) {
  const declaration = { name: 'hook', labels: {}, spec: alertSpecSchema.parse(spec) };
  return must(alertKind.seal?.(declaration, READABLE), 'a sealed alert');
}

function subscribe(root: TestOrchestrator, format = 'json'): void {
  const spec = { metric: 'health', webhook: 'https://example.org', format };
  root.request(alertKind.applyRequest(sealed(spec)));
}

/** Responds to the webhook calls so far, and to those that follow, and returns their bodies. */
function receive(root: TestOrchestrator, problem: string | null = null) {
  const bodies = [];
  for (let call = root.featureEffects.shift(); call; call = root.featureEffects.shift()) {
    if (call.type !== 'callWebhook') continue;
    bodies.push(JSON.parse(call.body));
    root.step({ type: 'webhookAnswered', alert: call.alert, upTo: call.upTo, problem });
  }
  return bodies;
}

const textsOf = (root: TestOrchestrator) => receive(root).map(({ text }) => text);

function failure(id: string, atMs: number, restarts: number, state: 'FAILED' | 'RUNNING') {
  const lastFailure = { atMs, reason: 'exit 1' };
  return { ...reportOf(id, state, 'exit 1'), restarts, lastFailure };
}

/** Sites that run `pos` and `db`, and a webhook at the root. */
function shops(...paths: string[]) {
  const tree = new TestTree();
  if (paths.some((path) => path.includes('/'))) tree.add('south', 'region');
  const sites = paths.map((path) => tree.add(path));
  tree.pass(2_000);
  for (const name of ['pos', 'db']) tree.root.request(web({ replicas: 'per-site' }, name));
  subscribe(tree.root);
  tree.pass(20_000);
  const crash = (site: TestOrchestrator, service: string) => {
    tree.nodes.set(site, 'stalls');
    const id = must(
      site.on('box').findLast((one) => one.startsWith(service)),
      service,
    );
    site.report('box', [failure(id, site.nowMs, 9, 'FAILED')]);
  };
  return { tree, root: tree.root, sites, crash };
}

test('a root with sites and without a backup raises one alert, which names the command', () => {
  const root = new TestOrchestrator();
  root.cluster('ulm', ['box']);
  subscribe(root);
  root.pass(16 * MINUTE_MS, 'ulm');
  expect(textsOf(root)).toEqual([
    expect.stringMatching(/^orchestrator \w+ was not backed up: .*run tendril backup setup --key/),
  ]);
});

describe('one outage gives one alert (alerts/one-per-outage)', () => {
  test('for a service that is down at several sites, also behind a region', () => {
    const { crash, root, sites, tree } = shops('graz', 'jena', 'south/ulm');
    for (const site of sites.slice(1)) crash(site, 'pos');
    tree.pass(90_000);
    expect(textsOf(root)).toEqual(['service pos is failing at jena, south/ulm: box: exit 1']);
    crash(must(sites[0], 'graz'), 'pos');
    tree.pass(90_000);
    expect(receive(root)).toMatchObject([
      {
        changes: [
          { state: 'updated', id: 'ServiceDown:pos', sites: ['graz', 'jena', 'south/ulm'] },
        ],
      },
    ]);
    for (const site of sites) tree.nodes.set(site, 'works');
    tree.pass(3 * MINUTE_MS);
    expect(textsOf(root)).toEqual([expect.stringMatching(/^resolved: service pos/)]);
  });

  test.each(['south/ulm', 'south'])('for the offline site %s and all of its services', (path) => {
    const { root, tree } = shops('jena', 'south/ulm');
    tree.cut(path);
    tree.pass(7 * MINUTE_MS);
    expect(textsOf(root)).toEqual([`site ${path} is offline`]);
    tree.connect(path);
    tree.pass(20_000);
    tree.cut(path);
    tree.pass(2 * MINUTE_MS);
    tree.connect(path);
    expect(textsOf(root)).toEqual([]);
    tree.pass(90_000);
    expect(textsOf(root)).toEqual([`resolved: site ${path} is offline`]);
  });

  test('for an offline node at a site', () => {
    const { root, sites, tree } = shops('ulm');
    tree.nodes.delete(must(sites[0], 'ulm'));
    tree.pass(7 * MINUTE_MS);
    expect(textsOf(root)).toEqual(['node ulm/box is offline']);
  });

  test('for an update that is rolled back, until the next one', () => {
    const { root, sites, tree } = shops('ulm');
    const site = must(sites[0], 'ulm');
    tree.nodes.set(site, 'stalls');
    root.request(web({ replicas: 'per-site', env: { V: '2' } }, 'pos'));
    tree.pass(2_000);
    site.stage('box');
    const id = must(site.on('box').at(-1), 'the new instance');
    site.report('box', [{ ...failure(id, site.nowMs, 9, 'FAILED'), exitCode: 1 }]);
    tree.nodes.set(site, 'works');
    tree.pass(3 * MINUTE_MS);
    expect(textsOf(root)).toEqual([
      expect.stringMatching(
        /^service pos failed to update: version 2 was rolled back: .*ulm .*exit 1/,
      ),
    ]);
    root.request(web({ replicas: 'per-site', env: { V: '3' } }, 'pos'));
    tree.pass(90_000);
    expect(alertsOf(root)).toEqual([]);
  });
});

test('a flapping link, an update and a restart of the root give no alert, and no writes', () => {
  const { root, tree } = shops('ulm');
  root.request(web({ replicas: 'per-site', env: { V: '2' } }, 'pos'));
  for (let flaps = 0; flaps < 3; flaps += 1) {
    tree.cut('ulm');
    tree.pass(3 * MINUTE_MS);
    tree.connect('ulm');
    tree.pass(flaps === 0 ? 30_000 : 10_000); // silence during the switch would raise an alert
  }
  tree.restart(root);
  tree.pass(30_000);
  tree.connect('ulm');
  tree.pass(MINUTE_MS);
  const { length: entries } = root.entries;
  tree.pass(5 * MINUTE_MS);
  expect([textsOf(root), root.entries.length]).toEqual([[], entries]);
});

test('an alert outlasts a restart and an offline site (alerts/unknown-is-not-resolved)', () => {
  const { crash, root, sites, tree } = shops('ulm');
  const site = must(sites[0], 'ulm');
  site.request(web({ replicas: 1 }, 'mqtt'));
  tree.pass(5_000);
  crash(site, 'mqtt');
  tree.pass(90_000);
  expect(receive(root)).toMatchObject([{ changes: [{ name: 'mqtt', declaredAt: 'below' }] }]);
  tree.restart(root);
  tree.pass(4 * MINUTE_MS);
  tree.connect('ulm');
  tree.pass(MINUTE_MS);
  expect(textsOf(root)).toEqual([]);
  expect(alertsOf(root)).toEqual(['service mqtt is failing at ulm: box: exit 1']);
});

describe('on own nodes', () => {
  function oneNode(): TestOrchestrator {
    const root = new TestOrchestrator();
    root.node('n1');
    root.request(web({ replicas: 1 }));
    root.converge('n1');
    return root;
  }

  test.each([
    { crashes: 5, eachMs: 5_000, alerts: [] },
    { crashes: 6, eachMs: 20_000, alerts: ['service web is failing: n1: exit 1'] },
    { crashes: 3, eachMs: 240_000, alerts: ['service web is failing: crash-looping: n1: exit 1'] },
  ])(
    '$crashes crashes, $eachMs ms apart, give the alerts $alerts',
    ({ alerts, crashes, eachMs }) => {
      const root = oneNode();
      subscribe(root);
      for (let restarts = 1; restarts <= crashes; restarts += 1) {
        root.report('n1', [failure('web-1', root.nowMs, restarts, 'RUNNING')]);
        root.pass(eachMs, 'n1');
      }
      root.pass(2 * MINUTE_MS, 'n1');
      expect(textsOf(root).slice(0, 1)).toEqual(alerts);
    },
  );

  test('a failed task fires until a later run has succeeded', () => {
    const root = oneNode();
    const { spec } = taskKind.schema.parse({
      apiVersion: 'tendril/v1',
      kind: 'Task',
      metadata: { name: 'backup' },
      spec: { runtime: 'process', command: ['backup'] },
    });
    root.request(taskKind.applyRequest({ name: 'backup', labels: {}, spec }));
    const end = (id: string, outcome: 'failed' | 'succeeded') => {
      root.report('n1', [], [], { tasks: [{ id: `${id}.0.1`, outcome, reason: 'exit 2' }] });
      root.pass(10_000, 'n1');
    };
    root.request({ type: 'submitRuns', works: [], runs: [{ id: 'first', name: 'backup' }] });
    end('first', 'failed');
    root.request({ type: 'submitRuns', works: [], runs: [{ id: 'second', name: 'backup' }] });
    root.pass(2 * MINUTE_MS, 'n1');
    expect(alertsOf(root)).toEqual(['task backup failed: exit 2 (run first)']);
    end('second', 'succeeded');
    expect(alertsOf(root)).toEqual([]);
  });

  test('Alertmanager gets an alert each minute without a log entry, and then its end', () => {
    const root = oneNode();
    root.report('n1', [failure('web-1', root.nowMs, 9, 'FAILED')]);
    root.pass(70_000, 'n1');
    subscribe(root, 'alertmanager');
    const [[first]] = receive(root);
    const { length: entries } = root.entries;
    root.pass(65_000, 'n1');
    const [[repeated]] = receive(root);
    expect(repeated).toEqual({ ...first, endsAt: repeated.endsAt });
    expect(Date.parse(repeated.endsAt)).toBeGreaterThan(root.nowMs + 14 * MINUTE_MS);
    expect(root.entries).toHaveLength(entries);
    root.request({ type: 'deleteService', name: 'web' });
    root.pass(10_000, 'n1');
    receive(root, 'connection refused');
    root.pass(10_000, 'n1');
    const [[resolved]] = receive(root);
    expect(resolved.labels).toEqual(first.labels);
    expect(Date.parse(resolved.endsAt)).toBeLessThan(root.nowMs);
    root.pass(2 * MINUTE_MS, 'n1');
    expect(receive(root)).toEqual([]);
  });
});

test('the root warns that a disk alert skips sites, and shows one that fires at a site', () => {
  const { root, sites, tree } = shops('ulm');
  const site = must(sites[0], 'ulm');
  const disk = sealed({ metric: 'disk', above: '90%', for: '1m' });
  const warningAt = ({ core, nowMs }: TestOrchestrator) =>
    alertKind.warning?.(disk, core.viewContext(nowMs));
  expect([warningAt(root), warningAt(site)]).toEqual([expect.stringContaining('--site'), null]);
  site.request(alertKind.applyRequest(disk));
  site.report('box', [], [], { use: { cpu: 1, memory: 1, disk: 95 } });
  tree.pass(40_000);
  expect(textsOf(root)).toEqual([
    'alert hook is firing at ulm: disk above 90% for 1m on box (95%)',
  ]);
});

test('a site that keeps an old version because it lacks a value raises an alert', () => {
  const { root, tree } = shops('graz');
  root.request(web({ replicas: 'per-site', env: { VAT: `\${site.values.VAT}` } }, 'pos'));
  tree.pass(3 * MINUTE_MS);
  expect(alertsOf(root)).toEqual([
    'service pos failed to update: the rollout skips a site: graz lacks the value VAT',
  ]);
  const spec = { values: { VAT: '20' } };
  root.request({ type: 'applyResource', kind: 'Site', name: 'graz', labels: {}, spec });
  tree.pass(3 * MINUTE_MS);
  expect(alertsOf(root)).toEqual([]);
});

describe('alerts/current-reason', () => {
  function failRelease(tree: TestTree, site: TestOrchestrator, request: ClientRequest): void {
    tree.nodes.set(site, 'stalls');
    tree.root.request(request);
    tree.pass(2_000);
    site.stage('box');
    const id = must(site.on('box').at(-1), 'the new instance');
    site.report('box', [{ ...failure(id, site.nowMs, 9, 'FAILED'), exitCode: 1 }]);
    tree.nodes.set(site, 'works');
    tree.pass(3 * MINUTE_MS);
  }

  test('a second bad release replaces the first one in the alert, and is notified', () => {
    const { root, sites, tree } = shops('ulm');
    for (const V of ['2', '3'])
      failRelease(tree, must(sites[0], 'ulm'), web({ replicas: 'per-site', env: { V } }, 'pos'));
    expect(alertsOf(root)).toEqual([expect.stringContaining('version 3 was rolled back')]);
    expect(receive(root).flatMap(({ changes }) => changes)).toMatchObject([
      { state: 'firing', reason: expect.stringMatching(/^version 2 /) },
      { state: 'updated', reason: expect.stringMatching(/^version 3 /) },
    ]);
  });

  test('the alert of a member ends when a release of another member fails', () => {
    const { root, sites, tree } = shops('ulm');
    const member = (V: string) => ({ replicas: 'per-site', env: { V } });
    const release = (a: string, b: string) =>
      applicationRequest('shop', { a: member(a), b: member(b) });
    root.request(release('1', '1'));
    tree.pass(MINUTE_MS);
    failRelease(tree, must(sites[0], 'ulm'), release('2', '1'));
    failRelease(tree, must(sites[0], 'ulm'), release('1', '2'));
    expect(alertsOf(root)).toEqual([expect.stringMatching(/shop-b .*version 3 was rolled back/)]);
  });

  test('another cause shows within minutes and a figure within an hour, without a notification', () => {
    const root = new TestOrchestrator();
    root.node('box');
    root.request(web());
    subscribe(root);
    root.pass(2_000, 'box');
    const failFor = (minutes: number, reason: string) => {
      root.report('box', [reportOf(must(root.on('box')[0], 'an instance'), 'FAILED', reason)]);
      root.pass(minutes * MINUTE_MS, 'box');
      return alertsOf(root).join();
    };
    expect(failFor(2, 'no image')).toContain('no image');
    expect(failFor(2, 'stalled at 900Ki')).toContain('stalled at 900Ki');
    expect(failFor(10, 'stalled at 1.5Mi')).toContain('stalled at 900Ki');
    expect(failFor(55, 'stalled at 2Mi')).toContain('stalled at 2Mi');
    expect(textsOf(root).filter((text) => text.includes('web'))).toHaveLength(1);
  });
});
