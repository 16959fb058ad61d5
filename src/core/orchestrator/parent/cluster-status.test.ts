import { expect, test } from 'vitest';
import { TestTree } from '../../../services/sites/core/testing/tree.ts';
import { web } from '../testing/site.ts';

test.each([
  { ownNode: 'box', assignments: 1 },
  { ownNode: undefined, assignments: 0 },
])('a site gives back the instance of a lost node, unless that node is its own: %j', (one) => {
  const tree = new TestTree();
  const site = tree.add('ulm', 'site', one.ownNode);
  tree.pass(2_000);
  tree.root.request(web({ replicas: 1 }));
  tree.pass(10_000);
  expect(site.on('box')).toHaveLength(1);

  tree.nodes.delete(site);
  tree.pass(120_000);
  expect(tree.root.on('ulm')).toHaveLength(one.assignments);
});
