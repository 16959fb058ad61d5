import { expect, test } from 'vitest';
import type { Permission } from '../../core/access/permissions.ts';
import { must } from '../../core/base/assert.ts';
import { kindNamed } from '../../core/kinds/registry.ts';
import { TestOrchestrator, web } from '../../core/orchestrator/testing/site.ts';
import { visibleResource } from './visibility.ts';

test('a task is listed as a user of its artifact, if the reader may see tasks', () => {
  const site = new TestOrchestrator();
  const blob = { sha256: 'a'.repeat(64), bytes: 3, folder: false };
  site.request({ type: 'applyResource', kind: 'Artifact', name: 'model', labels: {}, spec: blob });
  const artifacts = [{ name: 'model', path: 'm' }];
  site.request(web({ artifacts }));
  const fields = { runtime: 'process', command: ['a'], artifacts };
  const task = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name: 'sums' }, spec: fields };
  const { spec } = must(kindNamed('Task'), 'the kind').schema.parse(task);
  site.request({ type: 'applyResource', kind: 'Task', name: 'sums', labels: {}, spec });
  const view = must(kindNamed('Artifact')?.view('model', site.core.viewContext(0)), 'a view');
  const seenWith = (...permissions: Permission[]) =>
    visibleResource(
      { name: 'ann', grants: [{ permissions, namespaces: null, level: 0 }] },
      must(kindNamed('Artifact'), 'the kind'),
      view,
    );
  expect(seenWith('services.read', 'tasks.read')).toMatchObject({ usedBy: ['web', 'task/sums'] });
  expect(seenWith('services.read')).toMatchObject({ usedBy: ['web'] });
});
