import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';

function survey(site: TestOrchestrator, service?: string) {
  const found = site.core.surveyForRebalance({ service, maxMoves: 10 }, site.nowMs);
  if (!found.ok) return found.error.what;
  const { movable, skipped } = found.value;
  return Object.fromEntries([
    ...movable.map((one) => [one.service.name, one.instances.map(({ id }) => id)]),
    ...skipped.map((one) => [one.service, one.reason]),
  ]);
}

function settle(site: TestOrchestrator): void {
  for (let round = 0; round < 3; round += 1) {
    site.converge('n1');
    site.pass(15_000, 'n1');
  }
}

test('only settled services that are free to move are rebalanced', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const ports = [{ name: 'http' }];
  const services = {
    plain: {},
    updated: {},
    daemon: { replicas: 'per-node' },
    database: { volumes: [{ name: 'data', path: 'data' }] },
    single: { update: { order: 'stop-first' } },
    edge: { ports: [{ hostPort: 8080 }], selfOrganising: { min: 1, max: 2 } },
    cache: { ports },
    client: { uses: [{ service: 'cache', near: 'node' }] },
    nowhere: { placement: { labels: { gpu: 'yes' } } },
  };
  const apply = (name: string, spec: object) =>
    site.request(web({ replicas: 1, resources: { cpu: 0.01 }, ...spec }, name));
  for (const [name, spec] of Object.entries(services)) apply(name, spec);
  settle(site);
  apply('updated', { command: ['new'] });
  expect(survey(site)).toEqual({
    plain: ['plain-1'],
    updated: 'is being updated',
    daemon: 'runs once per node',
    database: 'has volumes',
    single: 'stops an old instance before it starts a new one',
    edge: 'follows its users',
    cache: 'has to stay near another service',
    client: 'has to stay near another service',
    nowhere: 'has instances that are not ready',
  });
  expect(survey(site, 'plain')).toEqual({ plain: ['plain-1'] });
  expect(survey(site, 'other')).toBe('service other');
  site.request({ type: 'migrateInstance', instance: 'plain-1' });
  expect(survey(site)).toBe('instance plain-1 is still moving; try again afterwards');
});

test('an instance on a dead node does not keep the others from moving', () => {
  const site = new TestOrchestrator();
  site.node('n2');
  site.request(web({ replicas: 1 }));
  site.converge('n2');
  site.node('n1');
  site.step({ type: 'childLinkClosed', child: 'n2' });
  settle(site);
  settle(site);
  expect(site.states()).toEqual({ 'web-1': 'LOST', 'web-2': 'RUNNING' });
  expect(survey(site)).toEqual({ web: ['web-2'] });
});

test('in a cluster, the instances of the parent count as one service', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['web'] });
  site.fromParent({ id: 'web-1', service: 'web', spec }, { id: 'web-2', service: 'web', spec });
  settle(site);
  expect(survey(site, 'web')).toEqual({ web: ['web-1.1', 'web-2.2'] });
});
