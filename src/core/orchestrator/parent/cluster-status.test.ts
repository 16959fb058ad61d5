import { expect, test } from 'vitest';
import { TestTree } from '../../../services/sites/core/testing/tree.ts';
import { web } from '../testing/site.ts';

/** Runs an instance at a site, whose only node then stays silent for two minutes. */
function loseNode(ownNode?: string, placement = {}) {
  const tree = new TestTree();
  const site = tree.add('ulm', 'site', ownNode);
  tree.pass(2_000);
  tree.root.request(web({ replicas: 1, placement }));
  tree.pass(10_000);
  expect(tree.root.on('ulm')).toHaveLength(1);
  tree.nodes.delete(site);
  tree.pass(120_000);
  return { site, tree };
}

const lostAt = (tree: TestTree, site: string) =>
  tree.root.core.state.instancesOn(site).map(({ lost }) => lost);

test('a site gives up the instance of a lost node once another site runs it', () => {
  const { site, tree } = loseNode();
  expect(lostAt(tree, 'ulm')).toEqual([true]);
  tree.add('bonn', 'site');
  tree.pass(60_000);
  site.node('box');
  tree.nodes.set(site, 'works');
  tree.pass(60_000);
  expect([lostAt(tree, 'ulm'), lostAt(tree, 'bonn')]).toEqual([[], [false]]);
});

test('an instance returns with its node, and needs no successor', () => {
  const { site, tree } = loseNode();
  const [before] = tree.root.core.state.instancesOn('ulm');
  site.node('box');
  tree.nodes.set(site, 'works');
  tree.pass(60_000);
  expect([...tree.root.core.state.instances.values()]).toMatchObject([
    { id: before?.id, child: 'ulm', lost: false },
  ]);
});

test.each([
  { ownNode: 'box', placement: {} },
  { ownNode: undefined, placement: {} },
  { ownNode: undefined, placement: { site: 'ulm' } },
])('an instance returns with its node while the site is offline, with %j', (one) => {
  const { site, tree } = loseNode(one.ownNode, one.placement);
  tree.cut('ulm');
  site.node('box');
  tree.nodes.set(site, 'works');
  tree.pass(60_000);
  expect([...site.core.state.instances.values()]).toMatchObject([
    { child: 'box', leaving: null, lost: false },
  ]);
});

test('a site waits ten minutes for its own node', () => {
  const { tree } = loseNode('box');
  tree.pass(420_000);
  expect(lostAt(tree, 'ulm')).toEqual([false]);
  tree.pass(120_000);
  expect(lostAt(tree, 'ulm')).toEqual([true]);
});

test('a region keeps the instance too, while it has no other site', () => {
  const tree = new TestTree();
  const region = tree.add('south', 'region');
  const site = tree.add('south/ulm');
  tree.pass(5_000);
  tree.root.request(web({ replicas: 1 }));
  tree.pass(10_000);
  tree.nodes.delete(site);
  tree.pass(120_000);
  expect(lostAt(tree, 'south')).toEqual([true]);
  expect(region.core.state.instancesOn('ulm')).toMatchObject([{ leaving: null, lost: true }]);
});
