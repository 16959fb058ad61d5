import { expect, test } from 'vitest';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { InstanceHooks } from '../../../drivers/agent/instance-hooks.ts';
import { ArtifactLoader, type ArtifactPlacer } from './artifact-loader.ts';

const blob = { name: 'model', path: 'm', sha256: 'ab'.repeat(32), bytes: 1, folder: false };

function assignment(id: string, blobs?: Assignment['spec']['blobs']): Assignment {
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['x'] });
  return { id, service: 'web', spec: { ...spec, blobs } };
}

test('opens nothing for instances without artifacts', () => {
  const hook = new ArtifactLoader(() => Promise.reject(new Error('opened'))).createHook(() => []);
  expect(hook.download?.(assignment('web-1'))).toBeUndefined();
});

test('an instance that is not wanted any more does not wait for its artifacts', async () => {
  const never = new Promise<never>(() => {});
  const loader = new ArtifactLoader(async () => ({
    place: () => never,
    keep: () => never,
    read: () => never,
    has: () => never,
    fetchPackage: () => never,
    fetch: () => never,
  }));
  const hooks = new InstanceHooks(
    { devices: {}, secrets: {}, features: [loader.createHook(() => [])] },
    { releasedWhenStopped: [] },
  );
  const place = hooks.download(assignment('web-1', [blob]));
  hooks.cancelDownloadsUnless((id) => id === 'web-1');
  hooks.cancelDownloadsUnless((id) => id === 'web-2');
  await expect(place).rejects.toThrow('the start was cancelled');
});

test('the artifacts of all hooks and the retained blobs count as used', async () => {
  let used = (): Iterable<BlobReference> => [];
  const unused = () => Promise.reject(new Error('not called in this test'));
  const loader = new ArtifactLoader(async (given) => {
    used = given.used;
    return {
      place: async () => [],
      keep: unused,
      read: unused,
      has: unused,
      fetch: unused,
      fetchPackage: unused,
    };
  });
  const ofTask = { ...blob, sha256: 'cd'.repeat(32) };
  const output = { ...blob, sha256: 'ef'.repeat(32) };
  const web = assignment('web-1', [blob]);
  await loader.createHook(() => [web]).download?.(web);
  loader.createHook(() => [assignment('a.0.1', [ofTask])]);
  loader.retain(() => [output]);
  expect([...used()]).toEqual([blob, ofTask, output]);
});

test("artifacts/expired-bytes-go: only a task's expiring inputs are marked", async () => {
  const marked: string[] = [];
  const placer = { place: async () => [] } as unknown as ArtifactPlacer;
  const loader = new ArtifactLoader(
    async () => placer,
    async (hash) => void marked.push(hash),
  );
  const input = { ...blob, sha256: 'cd'.repeat(32), expiresInMs: 5_000 };
  await loader.createHook(() => []).download?.(assignment('a.0.1', [blob, input]));
  expect(marked).toEqual([input.sha256]);
});
