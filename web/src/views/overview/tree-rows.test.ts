import { expect, test } from 'vitest';
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import { buildTree, countNodes, visibleRows } from './tree-rows.ts';

function child(name: string, kind: ChildView['kind'], state: ChildView['state']): ChildView {
  return {
    name,
    kind,
    state,
    software: '',
    registeredAtMs: 0,
    lastHeardMs: 0,
    instances: 0,
    summary: null,
  };
}

test('a cluster shows the worst state below it, at any depth', () => {
  const tree = buildTree(
    [child('asia', 'cluster', 'silent'), child('eu', 'cluster', 'ready')],
    [
      child('eu/munich/n1', 'node', 'silent'),
      child('eu/munich/n2', 'node', 'lost'),
      child('eu/oulu/n1', 'node', 'cordoned'),
      child('n1', 'node', 'ready'),
    ],
  );
  expect(tree.map(countNodes)).toEqual([0, 3, 1]);
  const rows = visibleRows(tree, ({ path }) => path !== 'eu/munich');
  expect(rows.map(({ path, label }) => `${path}: ${label}`)).toEqual([
    'asia: offline',
    'eu: 1 lost',
    'eu/munich: 1 lost',
    'eu/oulu: ready',
    'eu/oulu/n1: cordoned',
    'n1: ready',
  ]);
});
