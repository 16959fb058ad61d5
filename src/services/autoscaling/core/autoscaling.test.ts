import { describe, expect, it } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { summaryOfNode } from '../../../core/capacity/summaries.ts';
import { ZERO } from '../../../core/capacity/vectors.ts';
import { namespaceKind } from '../../../core/kinds/namespace/kind.ts';
import { serviceSchema } from '../../../core/model/spec/service.ts';
import {
  reportOf,
  summary,
  TestOrchestrator,
  web,
} from '../../../core/orchestrator/testing/site.ts';
import { useOf } from '../../../core/quotas/namespace-use.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';
import { formatScaling } from '../cli/scaling-section.ts';

const RULES = { max: 6, connections: 10, upAfter: '10s', downAfter: '1m' };
const FULL_BOX = {
  name: 'box',
  free: ZERO,
  load: 0,
  architecture: 'amd64',
  runtimes: ['process'],
  labels: {},
};

/** A site with one node, whose instances share `connections` equally. */
class LoadedSite extends TestOrchestrator {
  constructor(runtime = 'process') {
    super();
    this.runtimes = [runtime];
    this.node('box');
  }

  apply(rules: object = {}, more: object = {}, name = 'web') {
    const spec = { replicas: 1, ports: [{}], autoscale: { ...RULES, ...rules }, ...more };
    return this.request(web(spec, name));
  }

  carry(connections: number, ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += 1_000) {
      const ids = this.on('box');
      const load = { connections: connections / ids.length };
      const known = this.core.viewContext(this.nowMs).observations.children.get('box')?.instances;
      const gone = [...(known?.keys() ?? [])].filter((id) => !ids.includes(id));
      const reports = ids.map((id) => ({ ...reportOf(id, 'RUNNING'), load }));
      this.report('box', reports, gone);
      this.pass(1_000, 'box');
    }
  }

  get count(): number {
    return this.on('box').length;
  }

  get service() {
    const [service] = this.core.state.services.values();
    return serviceView(must(service, 'a service'), this.core.viewContext(this.nowMs));
  }

  get changes(): string[] {
    const messages = this.core.eventsAfter(0).map(({ message }) => message);
    return messages.filter((message) => message.startsWith('scaled from'));
  }
}

describe.each([1, 'per-site'])('a service with replicas: %s', (replicas) => {
  function start(rules: object = {}): LoadedSite {
    const site = new LoadedSite();
    site.apply(rules, { replicas });
    site.carry(0, 15_000);
    return site;
  }

  it('waits for a whole window in each direction (autoscaling/stable-first)', () => {
    const site = start();
    site.carry(40, 8_000);
    site.carry(10, 2_000);
    site.carry(40, 9_000);
    expect(site.count).toBe(1);
    site.carry(40, 3_000);
    expect(site.changes).toEqual(['scaled from 1 to 4: 40 connections, target 10']);
    site.carry(15, 58_000);
    expect(site.count).toBe(4);
    site.carry(15, 4_000);
    expect(site.service).toMatchObject({ generation: 1, running: 2, spec: { replicas } });
  });

  it('does not take a jump of the clock for a window that has passed', () => {
    const site = start();
    site.carry(40, 15_000);
    site.carry(0, 5_000);
    site.nowMs += 86_400_000;
    site.carry(0, 30_000);
    expect(site.count).toBe(4);
  });

  it('follows new bounds at once, without a new version (autoscaling/within-bounds)', () => {
    const site = start({ min: 3 });
    const ids = site.on('box');
    expect(ids).toHaveLength(3);
    site.carry(500, 30_000);
    expect(site.service.scaling).toMatchObject([{ count: 6, state: 'at-max' }]);
    expect(site.apply({ min: 3 }, { replicas })).toMatchObject({ value: { effect: 'unchanged' } });
    site.apply({ max: 3 }, { replicas });
    expect(site.on('box')).toEqual(ids);
    site.request(web({ replicas, ports: [{}] }));
    expect(site.count).toBe(1);
    expect(site.core.state.services.get('web')?.generation).toBe(1);
  });

  it('stops following a load whose period is longer than its window', () => {
    const site = start();
    for (let period = 0; period < 6; period += 1) {
      site.carry(30, 20_000);
      site.carry(0, 100_000);
    }
    expect(site.changes).toHaveLength(3);
    const { scaling = [], spec } = site.service;
    expect(formatScaling(must(spec.autoscale, 'rules'), scaling, site.nowMs)).toBe(
      `1 to 6 instances at a site, with a target of 10 connections
The mean load here is 0 connections.
SITE     COUNT   STATE         LAST CHANGE
(here)   3       oscillating   9m49s ago, 1 to 3: 30 connections, target 10
oscillating: the load rises and falls, so the count does not follow it;
  a scale-down had to be undone, so the next one waits 2m
`,
    );
  });

  it('is at its maximum, not oscillating, while the load varies only above it', () => {
    const site = start();
    site.carry(90, 25_000);
    for (const connections of [60, 90, 60, 90]) site.carry(connections, 3_000);
    expect(site.service.scaling).toMatchObject([{ count: 6, state: 'at-max' }]);
  });

  it('keeps its count while it is stopped', () => {
    const site = start();
    site.carry(30, 15_000);
    site.request({ type: 'stopService', name: 'web' });
    site.carry(0, 90_000);
    expect(site.service.scaling).toMatchObject([{ count: 3, state: 'stopped' }]);
  });

  it('counts at its maximum in a quota, and grows within it (quota/count-maximum-size)', () => {
    const site = new LoadedSite();
    const spec = { quota: { instances: 6 } };
    site.request(namespaceKind.applyRequest({ name: 'shop', labels: {}, spec }));
    const apply = (max: number) => site.apply({ max }, { replicas }, 'web.shop');
    expect(apply(7)).toMatchObject({ error: { code: 'quota_exceeded' } });
    apply(6);
    expect(useOf(site.core.state, 'shop').instances).toBe(6);
    site.carry(60, 30_000);
    expect([site.count, useOf(site.core.state, 'shop').instances]).toEqual([6, 6]);
    expect(apply(7)).toMatchObject({ error: { code: 'quota_exceeded' } });
  });
});

it('a group stays on the own nodes, even if a cluster has capacity', () => {
  const site = new LoadedSite();
  site.apply({}, { resources: { cpu: 0.4 } });
  site.cluster('east', ['a', 'b']);
  site.report('box', [], [], {
    summary: summaryOfNode({ ...FULL_BOX, total: summary('box').total }),
  });
  site.carry(60, 15_000);
  expect(site.service).toMatchObject({
    phase: 'RUNNING', // autoscaling/no-pending-growth
    scaling: [{ count: 1, state: 'no-capacity' }],
  });
  site.report('east');
  site.apply({ min: 3 }, { resources: { cpu: 0.4 } });
  expect([site.service.wanted, site.on('east')]).toEqual([3, []]);
});

describe('a group whose only node is silent, next to a site', () => {
  function loseBox(more: object = {}) {
    const site = new LoadedSite();
    site.apply({}, more);
    site.carry(60, 40_000);
    const ids = site.on('box');
    expect(ids).toHaveLength(6);
    site.cluster('east', ['a']);
    site.pass(20_000, 'east');
    return { site, ids };
  }

  it.each([
    ['cannot run it', { placement: { node: 'box' } }, 0],
    ['is still starting it', {}, 1],
  ])('keeps its count if the site %s', (_, more, atSite) => {
    const { ids, site } = loseBox(more);
    expect([site.service.wanted, site.on('east').length]).toEqual([6, atSite]);
    site.hello(
      'box',
      ids.map((id) => reportOf(id, 'RUNNING')),
    );
    site.pass(3_000, 'box', 'east');
    expect([site.service.wanted, site.on('box'), site.on('east')]).toEqual([6, ids, []]);
  });

  it('fails over to the site with one instance', () => {
    const { site } = loseBox();
    const ids = site.on('east');
    site.converge('east');
    site.pass(20_000, 'east');
    expect([site.service.wanted, ids.length, site.on('east')]).toEqual([1, 1, ids]);
  });

  it('fails over to another own node as a whole', () => {
    const site = new LoadedSite();
    site.apply();
    site.carry(60, 40_000);
    site.cluster('east', ['a']);
    site.node('spare');
    site.pass(20_000, 'east', 'spare');
    expect([site.on('spare').length, site.on('east')]).toEqual([6, []]);
  });
});

it('a container whose image has a VOLUME keeps its one instance', () => {
  const site = new LoadedSite('container');
  site.apply({ min: 2 }, { runtime: 'container', image: 'db', ports: [{ containerPort: 5432 }] });
  site.pass(5_000, 'box');
  site.report('box', [], [], {
    volumes: [{ name: 'web/image-volumes', id: 'a'.repeat(16), state: 'present' }],
  });
  site.carry(60, 30_000);
  expect(site.service.scaling).toMatchObject([{ count: 1, state: 'has-data' }]);
});

it('tendril scale is refused, because the load would undo it', () => {
  const site = new LoadedSite();
  site.apply();
  expect(site.request({ type: 'scaleService', name: 'web', replicas: 3 })).toMatchObject({
    error: { what: expect.stringContaining('change spec.autoscale.min or max') },
  });
});

it.each([
  [{ volumes: [{ name: 'data', path: 'data' }] }, 'each instance would have its own volumes'],
  [{ replicas: 3 }, 'autoscale.min sets the minimum'],
  [{ replicas: 'per-node' }, 'omit it or use per-site'],
  [{ ports: [] }, 'needs a TCP port'],
  [{ update: { strategy: 'canary' } }, 'a canary needs replicas: per-site'],
  [{ restart: { policy: 'on-failure' } }, 'must keep running'],
  [{ autoscale: { max: 2 } }, 'needs a target'],
  [{ autoscale: { max: 2, cpu: '50%' }, resources: { cpu: 0 } }, 'percentage of resources.cpu'],
])('a manifest with %j is refused', (more, message) => {
  const spec = { runtime: 'process', command: ['web'], ports: [{}], autoscale: RULES, ...more };
  const header = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'web' } };
  expect(serviceSchema.safeParse({ ...header, spec }).error?.message).toContain(message);
});
