import { expect, test } from 'vitest';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { InstanceHooks } from '../../../drivers/agent/instance-hooks.ts';
import { ArtifactLoader } from './artifact-loader.ts';

const blob = { name: 'model', path: 'm', sha256: 'ab'.repeat(32), bytes: 1, folder: false };

function assignment(id: string, blobs?: Assignment['spec']['blobs']): Assignment {
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['x'] });
  return { id, service: 'web', spec: { ...spec, blobs } };
}

test('opens nothing for instances without artifacts', () => {
  const loader = new ArtifactLoader(() => Promise.reject(new Error('opened')), {
    assignments: () => [],
    outputs: () => [],
  });
  expect(loader.download(assignment('web-1'))).toBeUndefined();
});

test('an instance that is not wanted any more does not wait for its artifacts', async () => {
  const never = new Promise<never>(() => {});
  const loader = new ArtifactLoader(
    async () => ({ place: () => never, keep: () => never, read: () => never, fetch: () => never }),
    { assignments: () => [], outputs: () => [] },
  );
  const hooks = new InstanceHooks(
    { devices: {}, secrets: {}, features: [loader] },
    { releasedWhenStopped: [] },
  );
  const place = hooks.download(assignment('web-1', [blob]));
  hooks.cancelDownloadsUnless((id) => id === 'web-1');
  hooks.cancelDownloadsUnless((id) => id === 'web-2');
  await expect(place).rejects.toThrow('the start was cancelled');
});
