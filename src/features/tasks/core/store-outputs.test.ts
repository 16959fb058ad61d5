/** outputs/own-site-only */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are templates of object keys
import { expect, test } from 'vitest';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { ObjectTable } from '../../artifacts/core/object-table.ts';
import { storeOutputs } from './store-outputs.ts';
import { workOf } from './task.ts';

function rootWith(object: string, checksWriters?: true, ttl?: number) {
  const root = new TestOrchestrator();
  for (const name of ['south', 'ulm']) root.cluster(name, ['box']);
  const { state } = root.core;
  const objects = state.part(ObjectTable);
  const task = { runtime: 'process', command: ['sum'], outputs: [{ path: 'sum', object, ttl }] };
  const { rules } = workOf(task as Parameters<typeof workOf>[0]);
  /** The size of the file identifies it. */
  const store = (child: string, node: string, bytes: number) => {
    const outputs = [{ sha256: String(bytes).repeat(64), bytes }];
    const report = { id: 'sum-1.1', outcome: 'succeeded', node, outputs } as const;
    const limits = { atMs: 0, quotas: () => null };
    return storeOutputs({ checksWriters, objects, state }, rules, child, report, limits);
  };
  return { objects, store };
}

test.each([
  ['${site.name}', 'graz', 'ulm', 'graz/box'],
  ['${site.name}', 'graz', 'south', 'linz/graz/box'],
  ['${node.name}', 'till', 'ulm', 'till'],
])('the key %s = %s is safe from %s, which reports %s', (template, key, child, node) => {
  const { objects, store } = rootWith(template, true);
  expect(store('south', 'graz/till', 1)).toBeNull();
  objects.restore(JSON.parse(JSON.stringify(objects)));
  expect(store(child, node, 2)).toContain('the output of south/graz');
  expect(objects.get(key)?.bytes).toBe(1);
  expect(store('south', 'graz/till', 3)).toBeNull();
  objects.delete(key);
  expect(store(child, node, 4)).toBeNull();
});

test.each([
  ['a key without a name is shared', 'latest', true],
  ['an entry of an earlier version keeps its effect', '${node.name}', undefined],
] as const)('%s', (_, template, checksWriters) => {
  const { objects, store } = rootWith(template, checksWriters);
  expect([store('south', 'box', 1), store('ulm', 'box', 2)]).toEqual([null, null]);
  expect([...objects.all()]).toMatchObject([{ bytes: 2 }]);
});

test('an output gets its time to live, and each run renews it', () => {
  const { objects, store } = rootWith('latest', true, 60_000);
  store('ulm', 'box', 1);
  store('ulm', 'box', 1);
  expect(objects.get('latest')).toMatchObject({ version: 2, ttlMs: 60_000 });
});
