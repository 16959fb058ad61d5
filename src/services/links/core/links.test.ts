import { describe, expect, it } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { ALONE } from '../../../core/model/messages/leadership.ts';
import type { TrafficPurpose } from '../../../core/model/views/link-traffic.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { childView } from '../../../core/orchestrator/views/views.ts';
import { AlertTable } from '../../../features/alerts/core/alerts.ts';
import { siteSchema } from '../../sites/core/schema.ts';
import { manifest, TestTree } from '../../sites/core/testing/tree.ts';

const MI = 2 ** 20;
const viewOf = (parent: TestOrchestrator, name: string) =>
  childView(name, parent.core.viewContext(parent.nowMs));

describe('the link of a Site', () => {
  it('becomes metered and standard again without waiting for a heartbeat', () => {
    const tree = new TestTree();
    tree.add('ulm');
    tree.pass(2_000);
    expect(viewOf(tree.root, 'ulm').heartbeatMs).toBe(24_000);
    tree.declare('ulm', { link: 'metered' });
    tree.pass(1_000);
    expect(viewOf(tree.root, 'ulm')).toMatchObject({ link: 'metered', heartbeatMs: 300_000 });
    tree.pass(100_000);
    tree.declare('ulm', {});
    tree.pass(20_000);
    expect(viewOf(tree.root, 'ulm')).toMatchObject({ state: 'ready', heartbeatMs: 24_000 });
  });

  it('applies below two regions, which keep it through a restart without their uplink', () => {
    const tree = new TestTree();
    tree.add('eu', 'region');
    const south = tree.add('eu/south', 'region');
    tree.add('eu/south/ulm');
    tree.declare('eu/south/ulm', { link: 'metered', downloadRate: '100Ki' });
    tree.pass(4_000);
    tree.cut('eu/south');
    tree.restart(south);
    tree.connect('eu/south/ulm');
    tree.pass(1_000);
    expect(viewOf(south, 'ulm')).toMatchObject({ heartbeatMs: 300_000, downloadRate: 102_400 });
    expect(viewOf(tree.root, 'eu').link).toBeUndefined();

    tree.declare('eu/south/ulm', {});
    tree.pass(2_000);
    tree.connect('eu/south');
    tree.pass(4_000);
    expect(viewOf(south, 'ulm').heartbeatMs).toBe(24_000);
  });

  it.each([{ link: 'lte' }, { downloadRate: '1Ki' }, { monthlyBudget: 0 }])(
    'refuses %o',
    (spec) => {
      expect(siteSchema.safeParse(manifest('ulm', spec)).success).toBe(false);
    },
  );
});

describe('the traffic of a link', () => {
  function start(spec: object) {
    const tree = new TestTree();
    tree.root.nowMs = Date.UTC(2027, 0, 31, 23, 50);
    tree.add('ulm');
    tree.declare('ulm', spec);
    const count = (bytes: number, purpose: TrafficPurpose = 'downloads') => {
      tree.root.step({ type: 'trafficCounted', counts: [{ child: 'ulm', purpose, bytes }] });
      tree.pass(500);
    };
    const writes = () => tree.root.entries.filter((one) => one.includes('storeTraffic')).length;
    const alerts = () =>
      [...tree.root.core.state.part(AlertTable).problems.values()].map(({ reason }) => reason);
    return { tree, count, writes, alerts };
  }

  it('is shown by purpose, and not stored without a budget (links/few-traffic-writes)', () => {
    const { count, tree, writes } = start({});
    count(900 * MI);
    count(70, 'control');
    count(30, 'control');
    expect(viewOf(tree.root, 'ulm').traffic?.bytes).toEqual({ downloads: 900 * MI, control: 100 });
    expect(writes()).toBe(0);
  });

  it('raises an alert at 80 % of its budget, until the month ends', () => {
    const { alerts, count, tree, writes } = start({ monthlyBudget: '100Mi' });
    for (let step = 0; step < 79; step += 1) count(MI);
    expect([alerts(), writes()]).toEqual([[], 15]);
    count(MI);
    tree.pass(2_000);
    expect(alerts()).toEqual(['80Mi of 100Mi used this month']);

    tree.restart(tree.root);
    tree.connect('ulm');
    count(MI);
    expect(must(viewOf(tree.root, 'ulm').traffic, 'traffic').bytes).toEqual({ downloads: 81 * MI });
    tree.pass(15 * 60_000);
    count(5);
    expect(alerts()).toEqual([]);
    expect(viewOf(tree.root, 'ulm').traffic?.bytes).toEqual({ downloads: 5 });
  });

  it('counts towards a budget that is set later', () => {
    const { alerts, count, tree } = start({});
    count(90 * MI);
    tree.declare('ulm', { monthlyBudget: '100Mi' });
    tree.pass(3_000);
    expect(alerts()).toEqual(['90Mi of 100Mi used this month']);
  });
});

describe('a metered child that cannot be reached', () => {
  it('keeps its instances after a NAT has reset its quiet connection', () => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.request({ type: 'setNodeLink', child: 'n1', settings: { link: 'metered' } });
    site.request(web({ replicas: 1 }));
    site.converge('n1');
    site.step({ type: 'childLinkClosed', child: 'n1' });
    site.pass(300_000);
    expect(site.states()).toEqual({ 'web-1': 'RUNNING' });
    site.pass(15_000);
    expect(site.states()['web-1']).toBe('LOST');
  });

  it('has until its next heartbeat to find a new leader', () => {
    const tree = new TestTree();
    tree.add('ulm');
    tree.declare('ulm', { link: 'metered' });
    tree.pass(1_000);
    tree.restart(tree.root);
    for (const leads of [false, true])
      tree.root.step({ type: 'leadershipChanged', leadership: { ...ALONE, leads, term: 2 } });
    expect(viewOf(tree.root, 'ulm')).toMatchObject({ state: 'expected', lostAfterMs: 359_000 });
  });
});
