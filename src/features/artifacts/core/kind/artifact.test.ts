import { expect, test } from 'vitest';
import type { ClientRequest } from '../../../../core/model/requests.ts';
import { TestOrchestrator, web } from '../../../../core/orchestrator/testing/site.ts';
import { usedBlobs } from '../used-blobs.ts';

const hashOf = (digit: string) => digit.repeat(64);

function artifact(digit: string, folder = false): ClientRequest {
  const spec = { sha256: hashOf(digit), bytes: 3, folder };
  return { type: 'applyResource', kind: 'Artifact', name: 'model', labels: {}, spec };
}

const using = web({ replicas: 1, artifacts: [{ name: 'model', path: 'model.bin' }] });

test('a service needs its artifact, and gets new instances when it changes', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  expect(site.request(using)).toMatchObject({ error: { code: 'conflict' } });
  site.request(artifact('a'));
  site.request(using);
  site.converge('n1');
  const blobsOn = (id: string) => site.told.get('n1')?.get(id)?.spec.blobs;
  const blob = { name: 'model', path: 'model.bin', bytes: 3, folder: false };
  expect(blobsOn('web-1')).toEqual([{ ...blob, sha256: hashOf('a') }]);
  site.request(artifact('b'));
  expect(blobsOn('web-2')).toEqual([{ ...blob, sha256: hashOf('b') }]);
  expect(blobsOn('web-1')).toEqual([{ ...blob, sha256: hashOf('a') }]);
  const used = [...usedBlobs(site.core.state)].map(({ sha256 }) => sha256);
  expect(new Set(used)).toEqual(new Set([hashOf('a'), hashOf('b')]));
});

test('an artifact that a service uses cannot be deleted', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(artifact('a'));
  site.request(using);
  const deletion = { type: 'deleteResource', kind: 'Artifact', name: 'model' } as const;
  expect(site.request(deletion)).toMatchObject({ error: { code: 'conflict' } });
  site.request({ type: 'deleteService', name: 'web' });
  expect(site.request(deletion)).toMatchObject({ value: { effect: 'deleted' } });
});

test('a seed must be a folder, and reaches a node without a name that a site could resolve', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const seeded = web({ replicas: 1, volumes: [{ name: 'data', path: 'data', seed: 'model' }] });
  site.request(artifact('a'));
  expect(site.request(seeded)).toMatchObject({
    error: { what: expect.stringContaining('folder') },
  });
  site.request(artifact('b', true));
  site.request(seeded);
  const { blobs, volumes } = site.told.get('n1')?.get('web-1')?.spec ?? expect.fail();
  expect(blobs).toMatchObject([{ path: 'data', sha256: hashOf('b'), isSeed: true }]);
  expect(volumes).toEqual([{ name: 'data', path: 'data' }]);
});
