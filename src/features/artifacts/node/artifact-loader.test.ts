import { expect, test } from 'vitest';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { ArtifactLoader } from './artifact-loader.ts';

const blob = { name: 'model', path: 'm', sha256: 'ab'.repeat(32), bytes: 1, folder: false };

function assignment(id: string, blobs?: Assignment['spec']['blobs']): Assignment {
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['x'] });
  return { id, service: 'web', spec: { ...spec, blobs } };
}

test('opens nothing for instances without artifacts', async () => {
  const loader = new ArtifactLoader(() => Promise.reject(new Error('opened')), {
    assignments: () => [],
    outputs: () => [],
  });
  expect(await loader.place(assignment('web-1'))).toBeUndefined();
});

test('an instance that is not wanted any more does not wait for its artifacts', async () => {
  const never = new Promise<never>(() => {});
  const loader = new ArtifactLoader(
    async () => ({ place: () => never, keep: () => never, read: () => never, fetch: () => never }),
    { assignments: () => [], outputs: () => [] },
  );
  const place = loader.place(assignment('web-1', [blob]));
  loader.cancelUnless((id) => id === 'web-1');
  loader.cancelUnless((id) => id === 'web-2');
  await expect(place).rejects.toThrow('the start was cancelled');
});
