import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { reportInventory } from '../../../core/model/messages/inventory.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { RestoreReviewer } from './review.ts';
import { holdRestoredState } from './state.ts';

test('a held child that lists one id for two services is recorded with the first', () => {
  const root = new TestOrchestrator();
  const { state } = root.core;
  root.cluster('ulm', ['box']);
  for (const [name, command] of [
    ['db', 'v1'],
    ['web', 'v1'],
    ['web', 'v2'],
  ])
    root.request(web({ replicas: 'per-site', command: [command] }, name));
  holdRestoredState(state, root.nowMs);
  root.reconnect('ulm');

  const items = [...state.services.values()].map(({ generation, service, specs }) => ({
    id: 'db-0',
    service,
    spec: must(specs.get(generation), 'a spec'),
    isStopped: false,
  }));
  const message = reportInventory(must(root.saidToChildren.at(-1), 'a request'), items);
  root.step({ type: 'childMessageReceived', child: 'ulm', message });
  const { acceptance } = root.core.local(RestoreReviewer).review();
  expect(root.request(must(acceptance, 'an acceptance'))).toMatchObject({ ok: true });
  expect(state.instances.get('db-0')).toMatchObject({ service: 'db', generation: 1 });
});
