/** placer/bounded-assignments */
import { expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';

const TINY = { resources: { cpu: 0.001, memory: '1Mi' }, update: { provenAfter: '0s' } };
const REFUSED = { error: { code: 'conflict', what: expect.stringContaining('more than 16 MiB') } };

const files = (kilobytes: number) => [{ path: 'a', text: 'x'.repeat(kilobytes * 1_000) }];
const service = (more: object, name = 'web') => web({ ...TINY, ...more }, name);
const bytesAt = (root: TestOrchestrator, child: string) =>
  jsonSizeOf([...(root.told.get(child)?.values() ?? [])]);

function config(kilobytes: number): ClientRequest {
  const spec = { data: { prices: 'x'.repeat(kilobytes * 1_000) } };
  return { type: 'applyResource', kind: 'Config', name: 'prices', labels: {}, spec };
}

function withNode(): TestOrchestrator {
  const root = new TestOrchestrator();
  root.node('n1');
  return root;
}

function settle(root: TestOrchestrator, ...children: string[]): void {
  for (let round = 0; round < 4; round += 1) {
    root.converge(...children);
    root.pass(1_000, ...children);
  }
}

test('a full child gets no more instances, until some are gone', () => {
  const root = withNode();
  root.request(service({ files: files(250), replicas: 100 }));
  root.request(service({ replicas: 1 }, 'late'));
  settle(root, 'n1');
  expect(root.on('n1')).toHaveLength(67);
  expect(bytesAt(root, 'n1')).toBeLessThan(limits.childAssignmentBytes + 251_000);
  expect(root.view('late-101').reason).toContain('16 MiB');

  root.request({ type: 'scaleService', name: 'web', replicas: 60 });
  settle(root, 'n1');
  expect(root.on('n1')).toContain('late-101');
});

test('the remaining instances go to other children, and other namespaces still fit', () => {
  const root = withNode();
  root.request(service({ files: files(250), replicas: 100 }));
  root.request({ type: 'applyResource', kind: 'Namespace', name: 'shop', labels: {}, spec: {} });
  root.request(service({ replicas: 1 }, 'till.shop'));
  expect(root.on('n1')).toContain('shop_till-101');
  root.node('n2');
  settle(root, 'n1', 'n2');
  expect(root.on('n2')).toHaveLength(33);
});

test('a node gets a limited number of instances of each namespace', () => {
  const root = withNode();
  const resources = { cpu: 0, memory: 0 };
  for (const name of ['a', 'b']) root.request(service({ resources, replicas: 520 }, name));
  root.request({ type: 'applyResource', kind: 'Namespace', name: 'shop', labels: {}, spec: {} });
  root.request(service({ replicas: 1 }, 'till.shop'));
  settle(root, 'n1');
  expect(root.on('n1')).toHaveLength(limits.nodeInstances + 1);
  expect(root.view('b-1040').reason).toContain('already has 1000 instances');
});

test('a full child can still be updated', () => {
  const root = withNode();
  const update = { provenAfter: '0s', order: 'start-first', maxParallel: 100 };
  root.request(service({ files: files(250), replicas: 67, update }));
  settle(root, 'n1');
  root.request(service({ files: files(249), replicas: 67, update }));
  for (let round = 0; round < 3; round += 1) settle(root, 'n1');
  const lengths = [...(root.told.get('n1')?.values() ?? [])].map(
    ({ spec }) => spec.files[0]?.text.length,
  );
  expect(lengths).toEqual(Array(67).fill(249_000));
});

test('a service may not grow beyond the limit', () => {
  const root = withNode();
  root.request(service({ replicas: 100 }));
  expect(root.request(service({ files: files(200), replicas: 100 }))).toMatchObject(REFUSED);
  expect(root.request(service({ files: files(150), replicas: 100 }))).toMatchObject({ ok: true });
});

test('the services of a config may not grow beyond the limit together', () => {
  const root = withNode();
  root.request(config(1));
  const configs = [{ name: 'prices', folder: 'etc', onChange: 'none' }];
  for (const name of ['a', 'b']) root.request(service({ configs, replicas: 50 }, name));
  expect(root.request(config(200))).toMatchObject(REFUSED);
  expect(root.request(config(150))).toMatchObject({ ok: true });
});

test('a rollback may not bring back a large spec for more instances', () => {
  const root = withNode();
  root.request(service({ files: files(250), replicas: 1 }));
  settle(root, 'n1');
  root.request(service({ replicas: 1 }));
  settle(root, 'n1');
  root.request({ type: 'scaleService', name: 'web', replicas: 100 });
  expect(root.request({ type: 'rollbackService', name: 'web', to: 1 })).toMatchObject(REFUSED);
});

test('an autoscaled service counts with the copies that a site may start', () => {
  const root = new TestOrchestrator();
  root.cluster('ulm', ['n1']);
  const scaled = { replicas: 'per-site', autoscale: { min: 1, max: 100, cpu: 50 } };
  root.request(service(scaled));
  expect(root.on('ulm')).toHaveLength(1);
  expect(root.request(service({ ...scaled, files: files(200) }))).toMatchObject(REFUSED);
});
