import { expect, test } from 'vitest';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';

/** web-1 was on n1, and has moved to the node a of a cluster as web-2. */
function moveIntoCluster(site: TestOrchestrator): void {
  site.node('n1');
  site.request(web({ replicas: 1 }));
  site.converge('n1');
  site.cluster('milan', ['a', 'b']);
  site.pass(20_000, 'n1', 'milan');
  site.request({ type: 'migrateInstance', instance: 'web-1', cluster: 'milan', node: 'a' });
  expect(site.told.get('milan')?.get('web-2')?.node).toBe('a');
  site.converge('milan');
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
    milan.converge('a', 'b');
  }
  expect([milan.on('a'), milan.on('b')]).toEqual([['web-2.1'], []]);
  milan.request({ type: 'drainChild', child: 'a', draining: true });
  expect(milan.on('b')).toEqual(['web-2.2']);
});
