import { expect, test } from 'vitest';
import { TestTree } from '../../../services/sites/core/testing/tree.ts';
import { web } from '../testing/site.ts';

const NAMES = [...'abcdefghi'];
const files = [1, 2, 3].map((n) => ({ path: `config-${n}`, text: 'x'.repeat(60_000) }));

test.each([
  ['a change', true],
  ['its first desired state', false],
])('a site continues to receive %s after its link has broken', (_, hasRunBefore) => {
  const tree = new TestTree();
  const { root } = tree;
  const site = tree.add('ulm');
  tree.pass(2_000);
  if (hasRunBefore) root.request(web({ replicas: 'per-site' }, 'till'));
  tree.pass(2_000);
  for (const name of NAMES) root.request(web({ replicas: 'per-site', files }, name));
  root.pass(500);
  tree.cut('ulm');
  /** Opens a session, and returns the response without delivering it. */
  const connect = () => {
    root.saidToChildren.length = 0;
    tree.connect('ulm');
    for (const message of site.saidToParent.splice(0))
      root.step({ type: 'childMessageReceived', child: 'ulm', message });
    return root.saidToChildren;
  };
  const services = () => [...site.core.state.services.values()].map(({ service }) => service);
  const parts = connect();
  const first = parts.findIndex(({ set }) => set.length > 0);
  const received = parts[first]?.set.map(({ service }) => service) ?? [];
  for (const message of parts.slice(0, first + 1))
    site.step({ type: 'uplinkMessageReceived', message });
  tree.cut('ulm');
  expect(services()).toEqual(hasRunBefore ? ['till'] : []);

  const [deleted = ''] = received;
  root.request({ type: 'deleteService', name: deleted });
  root.pass(1_000);
  const resent = connect().flatMap(({ set }) => set.map(({ service }) => service));
  expect([...received, ...resent].sort()).toEqual(NAMES);
  tree.pass(2_000);
  expect(services().sort()).toEqual([
    ...NAMES.filter((name) => name !== deleted),
    ...(hasRunBefore ? ['till'] : []),
  ]);
});
