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

test('a site gives back the instance of a lost node', () => {
  expect(loseNode().tree.root.on('ulm')).toEqual([]);
});

test.each([
  { ownNode: 'box', placement: {} },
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
  expect(tree.root.on('ulm')).toHaveLength(1);
  tree.pass(120_000);
  expect(tree.root.on('ulm')).toEqual([]);
});
