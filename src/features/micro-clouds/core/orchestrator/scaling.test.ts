/** Clusters that grow and shrink with their load. The simulation of formations has real members. */
import { describe, expect, test } from 'vitest';
import { must } from '../../../../core/base/assert.ts';
import { mergeSummaries } from '../../../../core/capacity/summaries.ts';
import { summary, TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { siteKind } from '../../../../services/sites/core/kind.ts';
import { siteSchema } from '../../../../services/sites/core/schema.ts';
import { scalingPolicyKind } from '../kinds/scaling-policy/kind.ts';
import { scalingPolicySchema } from '../kinds/scaling-policy/schema.ts';
import { topologyKind } from '../kinds/topology/kind.ts';
import { countNodes } from '../node-quota.ts';
import { topologySpecSchema } from '../topology.ts';
import { Formations } from './formations.ts';

const CLUSTER = 'milan-north-m1';
const KEY = 'f'.repeat(64);

/** A home with free nodes, and a cluster that reports the load. */
class ScaledSite extends TestOrchestrator {
  readonly nodes: readonly string[];
  load = 0.5;
  /** The services that the users of each formed cluster have declared there. */
  ownServices = 0;
  /** Whether each formed cluster has a volume. */
  hasVolumes = false;

  constructor(...nodes: readonly string[]) {
    super();
    this.nodes = nodes;
    for (const node of nodes) this.freeNode(node, node === 'b' ? { gpu: 'nvidia' } : {});
  }

  applyTopology(count: number, cluster: object = { select: 'os!=x', count }) {
    const spec = topologySpecSchema.parse({ regions: { north: { m1: cluster } } });
    const topology = { kind: 'Topology', name: 'milan', labels: {} };
    return this.request({ type: 'applyResource', ...topology, spec });
  }

  applyPolicy(more: object = {}, name = 'm1') {
    const spec = { cluster: 'milan/north/m1', min: 1, max: 3, ...more };
    const header = { apiVersion: 'tendril/v1', kind: 'ScalingPolicy', metadata: { name } };
    const parsed = scalingPolicySchema.parse({ ...header, spec });
    return this.request(scalingPolicyKind.applyRequest({ ...parsed.metadata, spec: parsed.spec }));
  }

  /** The cluster does at once what its home wants. */
  live(ms: number): void {
    for (let passed = 0; passed < ms; passed += 1_000) {
      for (const { formation: formed } of this.core.state.part(Formations).clusters.values()) {
        if (!formed.meetingPoint) {
          const { founder: node = '', number } = formed;
          const found = { type: 'foundCluster', node, number, url: 'https://n:7443' } as const;
          this.request({ ...found, caFingerprint: KEY, publicKeyFingerprint: KEY });
        }
        if (this.core.state.children.has(formed.cluster)) this.#greetHome(formed.cluster);
      }
      this.pass(1_000, ...this.nodes);
    }
  }

  #greetHome(cluster: string): void {
    const { members, number } = must(
      this.core.state.part(Formations).clusters.get(cluster),
      cluster,
    ).formation;
    const all = mergeSummaries(members.map(({ node }) => summary(node)));
    const holders = this.hasVolumes ? members.map(({ node }) => node) : [];
    const hello = { type: 'hello', protocol: 1, kind: 'cluster', epoch: 'e1' } as const;
    this.step({
      type: 'childMessageReceived',
      child: cluster,
      message: {
        ...hello,
        session: `s${this.nowMs}`,
        software: this.software,
        instances: [],
        version: this.versions.get(cluster) ?? 0,
        summary: { ...all, load: this.load },
        formation: { number, missing: [], ownServices: this.ownServices, holders },
      },
    });
  }

  get clusters(): readonly string[] {
    return [...this.core.state.part(Formations).clusters.keys()].sort();
  }

  get members(): readonly string[] {
    const { members = [] } =
      this.core.state.part(Formations).clusters.get(CLUSTER)?.formation ?? {};
    return members.map(({ node }) => node);
  }

  get policy() {
    return must(scalingPolicyKind.view('m1', this.core.viewContext(this.nowMs)), 'the policy');
  }

  get operations() {
    return [...this.core.state.part(Formations).operations.values()].map(({ action, state }) => {
      return `${action} ${state}`;
    });
  }
}

function siteWithPolicy(policy: object = {}): ScaledSite {
  const site = new ScaledSite('a', 'b', 'c', 'd');
  site.applyTopology(2);
  site.live(5_000);
  site.applyPolicy(policy);
  return site;
}

describe('a cluster with a policy', () => {
  test('grows when its load has been high for long enough, and up to max', () => {
    const site = siteWithPolicy();
    site.load = 0.9;
    site.live(110_000);
    expect(site.members).toEqual(['a', 'b']);
    expect(site.policy.reason).toBe('cpu is at 90%, above 75%; if this lasts 2m, count becomes 3');
    site.live(20_000);
    expect(site.members).toEqual(['a', 'b', 'c']);
    expect(site.operations).toEqual(['form CREATED', 'scale CREATED']);
    expect(site.policy).toMatchObject({
      count: 3,
      load: { cpu: 90, memory: 0 },
      lastChange: {
        state: 'CREATED',
        message: 'changes milan/north/m1 from 2 to 3 nodes: cpu is at 90%, above 75%',
      },
    });
    site.live(300_000);
    expect(site.members).toHaveLength(3);
  });

  test('begins to count again after a peak', () => {
    const site = siteWithPolicy();
    for (const load of [0.9, 0.5, 0.9, 0.5]) {
      site.load = load;
      site.live(100_000);
    }
    expect(site.operations).toEqual(['form CREATED']);
  });

  test('stays as it is while it is not connected', () => {
    const site = siteWithPolicy();
    site.load = 0.9;
    site.live(60_000);
    site.step({ type: 'childLinkClosed', child: CLUSTER });
    site.pass(300_000, ...site.nodes);
    expect(site.policy.reason).toBe('milan-north-m1 is not connected');
    site.live(100_000);
    expect(site.operations).toEqual(['form CREATED']);
    site.live(30_000);
    expect(site.operations).toEqual(['form CREATED', 'scale CREATED']);
  });

  test('shrinks when there is little to do, and keeps the nodes that it prefers', () => {
    const site = siteWithPolicy({ prefer: 'gpu', down: { for: '1m' } });
    site.load = 0.1;
    site.live(80_000);
    expect(site.members).toEqual(['b']);
    expect(site.core.state.part(Formations).holderOf('a')).toBeNull();
  });

  test('keeps its nodes when its topology is applied again, or changed', () => {
    const site = siteWithPolicy();
    site.load = 0.9;
    site.live(130_000);
    expect(site.applyTopology(2)).toMatchObject({ value: { effect: 'unchanged' } });
    const changed = { select: 'os!=x', count: 2, retention: '2h' };
    expect(site.applyTopology(2, changed)).toMatchObject({ value: { effect: 'changed' } });
    site.live(10_000);
    expect(site.members).toHaveLength(3);
  });

  test('is left alone when its topology names its nodes', () => {
    const site = siteWithPolicy();
    site.applyTopology(0, { nodes: { c: {} } });
    site.load = 0.9;
    site.live(300_000);
    expect(site.members).toEqual(['c']);
    expect(site.policy).toMatchObject({
      count: null,
      reason: 'there is no cluster milan/north/m1 that selects nodes',
    });
  });

  test('is left alone when its topology was deleted without it', () => {
    const site = siteWithPolicy();
    site.request({ type: 'orphanTopology', name: 'milan' });
    site.load = 0.9;
    site.live(300_000);
    expect(site.members).toEqual(['a', 'b']);
    expect(site.policy.reason).toBe('milan was deleted without its clusters');
  });

  test('says once for each attempt that the pool has too few nodes, and writes nothing', () => {
    const site = siteWithPolicy({ max: 9, step: 3, up: { for: '10s' } });
    site.load = 0.9;
    site.live(60_000);
    expect(site.members).toHaveLength(4);
    const entries = site.entries.length;
    site.live(400_000);
    expect(site.entries).toHaveLength(entries);
    expect(site.policy.reason).toContain('nodes for "os!=x": 5 needed, 4 available');
    const warnings = site.core.eventsAfter(0).filter(({ level }) => level === 'warning');
    expect(warnings.length).toBeGreaterThan(2);
    expect(warnings.length).toBeLessThan(8);
  });
});

test.each([
  ['rome/north/m1', 'there is no topology rome'],
  ['milan/south/m1', 'there is no cluster milan/south/m1; the topology has milan/north/m1'],
  ['milan/north/m1', 'milan/north/m1 already has the policy m1'],
])('a policy for %s is refused', (cluster, message) => {
  expect(siteWithPolicy().applyPolicy({ cluster }, 'other')).toMatchObject({
    error: { code: 'invalid_manifest', details: [{ field: 'spec.cluster', message }] },
  });
});

test('a policy for a cluster with named nodes only is refused', () => {
  const site = new ScaledSite('a');
  site.applyTopology(1, { nodes: { a: {} } });
  expect(site.applyPolicy()).toMatchObject({
    error: {
      details: [{ message: expect.stringContaining('scaling needs `select` and `count`') }],
    },
  });
});

test('a topology whose change has failed is ready again when it is applied as before', () => {
  const site = new ScaledSite('a', 'b');
  for (const count of [2, 9, 2]) {
    expect(site.applyTopology(count)).toMatchObject({ ok: true });
    site.live(15_000);
  }
  expect(site.operations).toEqual(['form CREATED', 'change FAILED', 'change CREATED']);
  expect(site.members).toHaveLength(2);
});

test('a topology shows the usage of its clusters while they are connected', () => {
  const site = new ScaledSite('a', 'b');
  const usage = () => topologyKind.view('milan', site.core.viewContext(site.nowMs))?.usage;
  site.applyTopology(2);
  site.live(10_000);
  const { free, total } = mergeSummaries([summary('a'), summary('b')]);
  expect(usage()).toEqual({ total, free, load: 0.5 });
  site.step({ type: 'childLinkClosed', child: CLUSTER });
  expect(usage()).toBeUndefined();
});

describe.each([
  ['clusters', { unit: 'clusters' }, 'milan-north-m1-2'],
  ['regions', { unit: 'regions', cluster: undefined, region: 'milan/north' }, 'milan-north-2-m1'],
])('a policy that scales %s', (unit, target, copy) => {
  const policy = { ...target, max: 2, up: { for: '10s' }, down: { for: '20s' } };

  function grownSite(): ScaledSite {
    const site = siteWithPolicy(policy);
    site.load = 0.9;
    site.live(40_000);
    return site;
  }

  test('adds a copy up to max, keeps it across a change, and removes it again', () => {
    const site = grownSite();
    expect(new Set(site.clusters)).toEqual(new Set([CLUSTER, copy]));
    expect(site.policy).toMatchObject({
      count: 2,
      reason: 'cpu is at 90%, above 75%, but max is 2',
      lastChange: { message: expect.stringContaining(`from 1 to 2 ${unit}`) },
    });
    site.applyTopology(2, { select: 'os!=x', count: 2, retention: '2h' });
    site.live(10_000);
    expect(site.clusters).toHaveLength(2);
    site.load = 0.1;
    site.live(40_000);
    expect([site.clusters, site.members]).toEqual([[CLUSTER], ['a', 'b']]);
    expect(site.core.state.part(Formations).holderOf('c')).toBeNull();
  });

  test('keeps a copy without which the others would be too busy', () => {
    const site = grownSite();
    site.applyPolicy({ ...policy, down: { cpu: '40%', for: '20s' } });
    site.load = 0.35;
    site.live(60_000);
    expect(site.policy.reason).toBe('the load is low, but would be too high with fewer nodes');
  });

  test.each([
    [{ hasVolumes: true }, 'holds a volume'],
    [{ ownServices: 1 }, 'has services of its own'],
  ])('keeps a copy with %j, even without the policy (topology/keeps-data)', (more, why) => {
    const site = Object.assign(grownSite(), more, { load: 0.1 });
    site.live(40_000);
    expect(site.policy.reason).toBe(`the load is low, but ${copy} ${why}`);
    site.request(scalingPolicyKind.deleteRequest('m1'));
    site.applyTopology(2, { select: 'os!=x', count: 2, retention: '2h' });
    site.live(20_000);
    expect([site.clusters.length, site.operations.at(-1)]).toEqual([2, 'change FAILED']);
  });

  test('counts all possible copies in the quota', () => {
    const site = siteWithPolicy({ ...policy, max: 5 });
    expect(countNodes(site.core.state, 'default')).toBe(10);
  });

  test('does not take the name of a declared site (values/names-need-tokens)', () => {
    const site = siteWithPolicy(policy);
    const header = { apiVersion: 'tendril/v1', kind: 'Site', metadata: { name: copy } };
    const { metadata, spec } = siteSchema.parse({ ...header, spec: {} });
    site.request(siteKind.applyRequest({ ...metadata, spec }));
    site.load = 0.9;
    site.live(40_000);
    expect(site.policy.reason).toContain(`${copy} is the name of a declared site`);
  });

  test('is refused next to another policy for the same nodes, and for named nodes', () => {
    const refusal = (text: string) => ({
      error: { details: [{ message: expect.stringContaining(text) }] },
    });
    expect(siteWithPolicy().applyPolicy(policy, 'other')).toMatchObject(refusal('the policy m1'));
    const site = new ScaledSite('a', 'b');
    site.applyTopology(1, { nodes: { a: {} }, select: 'os!=x', count: 1 });
    expect(site.applyPolicy(policy)).toMatchObject(refusal('which a copy cannot have'));
  });
});
