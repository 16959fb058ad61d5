/** Free nodes have joined an orchestrator, and get no work. */
import { expect, test } from 'vitest';
import type { ChildView } from '../../../../core/model/views/views.ts';
import { TestOrchestrator, web } from '../../../../core/orchestrator/testing/site.ts';
import { childView } from '../../../../core/orchestrator/views/views.ts';
import { PoolIndex } from './pool-index.ts';

const stateOf = (site: TestOrchestrator, name: string): ChildView['state'] =>
  childView(name, site.core.viewContext(site.nowMs)).state;

test('a free node gets no instance, also not of a service for each node', () => {
  const site = new TestOrchestrator();
  site.freeNode('pi');
  site.request(web({ replicas: 1 }));
  expect(site.view('web-1')).toMatchObject({
    child: null,
    reason: 'there are only free nodes, which run no workloads',
  });
  site.node('n1');
  site.step({ type: 'timePassed' });
  expect(site.on('n1')).toEqual(['web-1']);
  site.request(web({ replicas: 'per-node' }, 'everywhere'));
  expect(site.on('n1')).toHaveLength(2);
  expect(site.on('pi')).toEqual([]);
});

test('the parent of a cluster hears nothing of its free nodes', () => {
  const site = new TestOrchestrator();
  site.freeNode('pi');
  site.node('n1');
  site.step({ type: 'uplinkOpened', session: 's' });
  expect(site.saidToParent.at(-1)?.summary).toMatchObject({ nodes: 1, nodeNames: ['n1'] });
});

test('a free node is free or silent, and never lost', () => {
  const site = new TestOrchestrator();
  site.freeNode('pi');
  site.node('n1');
  expect([stateOf(site, 'pi'), stateOf(site, 'n1')]).toEqual(['free', 'ready']);
  site.pass(120_000);
  expect([stateOf(site, 'pi'), stateOf(site, 'n1')]).toEqual(['silent', 'lost']);
});

test('a worker that joins again as a free node loses its instances to others', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: 1 }));
  site.converge('n1');
  site.freeNode('n1');
  expect(stateOf(site, 'n1')).toBe('draining');
  site.node('n2');
  site.pass(1_000, 'n1', 'n2');
  expect([site.on('n1'), site.on('n2')]).toEqual([['web-1'], ['web-2']]);
  site.converge('n1', 'n2');
  site.pass(20_000, 'n1', 'n2');
  expect([site.on('n1'), site.on('n2')]).toEqual([[], ['web-2']]);
  site.converge('n1');
  expect(stateOf(site, 'n1')).toBe('free');
  expect(site.core.local(PoolIndex).nodes(site.nowMs)).toHaveLength(1);
});

test('the pool has the free nodes that can be used now', () => {
  const site = new TestOrchestrator();
  const pool = () =>
    site.core
      .local(PoolIndex)
      .nodes(site.nowMs)
      .map(({ name }) => name);
  site.freeNode('pi-2');
  expect(pool()).toEqual(['pi-2']);
  site.freeNode('pi-1');
  site.freeNode('pi-3');
  site.node('n1');
  expect(pool()).toEqual(['pi-1', 'pi-2', 'pi-3']);
  site.request({ type: 'labelNode', node: 'pi-2', labels: { site: 'north' } });
  expect(site.core.local(PoolIndex).nodes(site.nowMs)[1]?.labels).toMatchObject({
    site: 'north',
    cores: '1',
  });
  site.request({ type: 'cordonChild', child: 'pi-1', cordoned: true });
  expect(pool()).toEqual(['pi-2', 'pi-3']);
  site.request({ type: 'removeChild', child: 'pi-2' });
  site.request({ type: 'cordonChild', child: 'pi-1', cordoned: false });
  expect(pool()).toEqual(['pi-1', 'pi-3']);
  site.pass(10_000, 'pi-3', 'n1');
  expect(pool()).toEqual(['pi-3']);
  site.hello('pi-1');
  site.node('pi-3');
  expect(pool()).toEqual(['pi-1']);
});
