import { expect, test } from 'vitest';
import { TestOrchestrator, web } from '../testing/site.ts';

test('snapshot/stays-readable: a state that is too large keeps its log, until it has shrunk', () => {
  const root = new TestOrchestrator({ entriesPerSnapshot: 1, snapshotBytes: 100_000 });
  root.request(web({ replicas: 0 }, 'small'));
  root.request(web({ replicas: 0, files: [{ path: 'a', text: '€'.repeat(40_000) }] }, 'large'));
  expect(root.snapshot).toContain('small');
  expect(root.snapshot).not.toContain('large');
  expect(root.core.eventsAfter(0).at(-1)?.message).toContain('too large for a snapshot');

  root.request({ type: 'deleteService', name: 'large' });
  root.request(web({ replicas: 0 }, 'later'));
  expect(root.snapshot).toContain('later');
});
