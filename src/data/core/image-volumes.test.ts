/**
 * Services whose image has a `VOLUME`, which only a node can find out (volumes/follow-own-data).
 */
import { expect, test } from 'vitest';
import type { ClientRequest } from '../../core/model/requests.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { TestOrchestrator } from '../../core/orchestrator/testing/site.ts';

function db(image: string, more: object = {}): ClientRequest {
  const placement = { policy: 'spread' };
  const spec = serviceSpecSchema.parse({ runtime: 'container', image, placement, ...more });
  return { type: 'applyService', name: 'db', labels: {}, spec };
}

function siteWith(nodes: readonly string[], more: object = {}): TestOrchestrator {
  const site = new TestOrchestrator();
  site.runtimes = ['container'];
  site.node('n1');
  site.request(db('db:1', more));
  site.converge('n1');
  for (const name of nodes.slice(1)) site.node(name);
  return site;
}

function reportVolume(site: TestOrchestrator): void {
  const volumes = [{ name: 'db/image-volumes', id: 'a'.repeat(16), state: 'present' } as const];
  site.report('n1', [], [], { volumes });
  site.pass(1_000, ...site.core.state.children.keys());
}

/** Lets an update finish. Returns the most instances that were ever told to run together. */
function settle(site: TestOrchestrator, nodes: readonly string[]): number {
  let most = 0;
  for (let step = 0; step < 12; step += 1) {
    const told = nodes.flatMap((name) => [...(site.told.get(name)?.values() ?? [])]);
    most = Math.max(most, told.filter((one) => !one.isStaging).length);
    site.converge(...nodes);
    site.pass(3_000, ...nodes);
  }
  return most;
}

const instancesOf = ({ core }: TestOrchestrator) => [...core.state.instances.values()];
const NODES = ['n1', 'n2'];

test.each([{}, { order: 'start-first' }, { strategy: 'canary' }])(
  'the update %j stops the old instance first, and stays on its node',
  (update) => {
    const site = siteWith(NODES, { update });
    reportVolume(site);
    site.request(db('db:2', { update }));
    expect(settle(site, NODES)).toBe(1);
    expect(instancesOf(site)).toMatchObject([{ child: 'n1', generation: 2 }]);
  },
);

test('replicas that share a node are replaced there, one after the other', () => {
  const site = siteWith(NODES, { replicas: 2 });
  reportVolume(site);
  site.request(db('db:2', { replicas: 2 }));
  expect(settle(site, NODES)).toBe(2);
  const updated = { child: 'n1', generation: 2 };
  expect(instancesOf(site)).toMatchObject([updated, updated]);
});

test('a successor that started before the report does not replace the instance with the data', () => {
  const site = siteWith(NODES);
  site.request(db('db:2'));
  expect(site.on('n2')).toEqual(['db-2']);
  site.converge(...NODES);
  reportVolume(site);
  expect([site.on('n1'), site.on('n2')]).toEqual([['db-1'], []]);
  settle(site, NODES);
  expect(instancesOf(site)).toMatchObject([{ child: 'n1', generation: 2 }]);
});

test('a lost node is waited for', () => {
  const site = siteWith(NODES);
  reportVolume(site);
  site.pass(120_000, 'n2');
  expect(instancesOf(site)).toHaveLength(1);
  expect(site.view('db-1')).toMatchObject({
    isBound: true,
    reason: expect.stringContaining("waiting for n1, which has its image's data"),
  });
});

test('an update that drops a volume stops first and stays, because a VOLUME may take the data', () => {
  const site = siteWith(NODES, { volumes: [{ name: 'data', path: '/data' }] });
  site.request(db('db:1'));
  expect(settle(site, NODES)).toBe(1);
  expect(instancesOf(site)).toMatchObject([{ child: 'n1', generation: 2 }]);
});
