import { beforeEach, expect, test } from 'vitest';
import type { ObjectView } from '../../../core/model/object.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { taskSpecSchema, workOf } from '../../tasks/core/task.ts';
import { TaskQueue } from '../../tasks/core/task-queue.ts';
import { ObjectTable } from '../core/object-table.ts';
import { ChildReads } from './child-reads.ts';

const [OLD, NEW, LIST, FILE] = ['1', '2', '3', '4'].map((digit) => digit.repeat(64)) as [
  ...[string, string, string, string],
];

let root: TestOrchestrator;
let reads: ChildReads;
let parentObjects: Map<string, ObjectView>;
beforeEach(() => {
  root = new TestOrchestrator();
  root.node('n1');
  for (const name of ['ulm', 'graz']) root.cluster(name, [`${name}-1`]);
  parentObjects = new Map();
  const filesOf = async () => [{ path: 'a', sha256: FILE, bytes: 1 }];
  const hashes: string[] = [];
  const packages = { hashes, add: (hash: string) => void hashes.push(hash) };
  reads = new ChildReads({
    core: root.core,
    hasList: async () => true,
    packages,
    parentObjects,
    filesOf,
  });
});

function setObject(key: string, sha256: string, sharedWith?: string[]): ObjectView {
  root.request({ type: 'setObjects', objects: [{ key, sha256, bytes: 1, sharedWith }] });
  return root.core.state.part(ObjectTable).get(key) ?? expect.fail(key);
}

async function readersOf(sha256: string): Promise<string[]> {
  const readers: string[] = [];
  for (const child of ['n1', 'ulm', 'graz'])
    if (await reads.mayRead(child, sha256)) readers.push(child);
  return readers;
}

test('child-access/read-assigned-only: only a child with an instance that names an object reads it', async () => {
  const [prices, salaries] = [setObject('prices/today', OLD), setObject('salaries', NEW)];
  expect(await readersOf(OLD)).toEqual([]);
  const objects = [{ keys: 'prices/*' }];
  root.request(web({ replicas: 1, objects, placement: { cluster: 'ulm' } }));
  expect([await readersOf(OLD), await readersOf(NEW)]).toEqual([['ulm'], []]);
  expect([prices, salaries].map((one) => reads.allowObject('ulm', one))).toEqual([true, false]);
  expect(reads.allowObject('graz', prices)).toBe(false);
});

test('child-access/read-assigned-only: sites read a shared object, also contents that it had a moment ago, until it is unshared', async () => {
  expect(reads.allowObject('ulm', setObject('prices', OLD, ['sites']))).toBe(true);
  setObject('prices', NEW);
  expect([await readersOf(OLD), await readersOf(NEW)]).toEqual([['ulm'], ['ulm', 'graz']]);
  setObject('prices', NEW, []);
  expect([await readersOf(OLD), await readersOf(NEW)]).toEqual([[], []]);
});

test('child-access/read-assigned-only: a region applies the same rule to the objects of its parent', async () => {
  const object = { key: 'prices', sha256: OLD, bytes: 1, version: 1, updatedAtMs: 0 };
  parentObjects.set('prices', object);
  expect(await readersOf(OLD)).toEqual([]);
  parentObjects.set('prices', { ...object, sharedWith: ['sites'] });
  expect(await readersOf(OLD)).toEqual(['ulm', 'graz']);
});

test('child-access/read-assigned-only: an artifact and its files go only to the children that run it', async () => {
  const spec = { sha256: LIST, bytes: 1, folder: true };
  root.request({ type: 'applyResource', kind: 'Artifact', name: 'app', labels: {}, spec });
  const artifacts = [{ name: 'app', path: 'app' }];
  root.request(web({ replicas: 1, artifacts, placement: { cluster: 'graz' } }));
  expect([await readersOf(LIST), await readersOf(FILE)]).toEqual([['graz'], ['graz']]);
});

test('child-access/read-assigned-only: the input of a task goes only to the child that runs it', async () => {
  setObject('in', OLD);
  const task = { runtime: 'process', command: ['true'], inputs: [{ object: 'in', path: 'in' }] };
  const works = [workOf(taskSpecSchema.parse(task))];
  root.request({ type: 'submitRuns', runs: [{ id: 'a', name: 'a', work: 0 }], works });
  const { children } = root.core.state.part(TaskQueue).leases;
  expect(children).toHaveLength(1);
  expect(await readersOf(OLD)).toEqual(children);
});

test('child-access/read-assigned-only: an upgrade package goes only to the children that got an order', async () => {
  reads.allowPackage('n1', NEW);
  expect(await readersOf(NEW)).toEqual(['n1']);
});

test('deltas/readable-bases-only: a base is a readable blob, or a package for another package', async () => {
  const spec = { sha256: LIST, bytes: 1, folder: true };
  root.request({ type: 'applyResource', kind: 'Artifact', name: 'app', labels: {}, spec });
  const artifacts = [{ name: 'app', path: 'app' }];
  root.request(web({ replicas: 1, artifacts, placement: { cluster: 'graz' } }));
  reads.allowPackage('n1', OLD);
  reads.allowPackage('ulm', NEW);
  expect(await reads.selectBases('graz', FILE, [OLD, LIST, FILE])).toEqual([LIST, FILE]);
  expect(await reads.selectBases('ulm', NEW, [OLD, LIST, FILE])).toEqual([OLD]);
});
