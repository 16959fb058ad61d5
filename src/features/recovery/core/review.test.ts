import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { type InventoryItem, reportInventory } from '../../../core/model/messages/inventory.ts';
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

/** A restored root whose held site has been asked for its inventory. */
function restoreWith(spec: object) {
  const root = new TestOrchestrator();
  const { state } = root.core;
  root.cluster('ulm', ['box']);
  root.request(web({ replicas: 'per-site', ...spec }, 'db'));
  holdRestoredState(state, root.nowMs);
  root.reconnect('ulm');
  const stored = must(state.services.get('db')?.specs.get(1), 'a spec');
  const itemOf = (id: string, service = 'db') => ({ id, service, spec: stored, isStopped: false });
  /** Sends each part twice, as a broker may. */
  const report = (items: readonly InventoryItem[]) => {
    for (let isLast = false; !isLast;) {
      const message = reportInventory(must(root.saidToChildren.at(-1), 'a request'), items);
      for (const _ of [1, 2]) root.step({ type: 'childMessageReceived', child: 'ulm', message });
      isLast = message.inventory?.isLast ?? true;
    }
    return root.core.local(RestoreReviewer).review();
  };
  return { root, itemOf, report };
}

test('a part of an inventory that arrives twice does not displace the next one', () => {
  const { itemOf, report } = restoreWith({ files: [{ path: 'a', text: 'x'.repeat(70_000) }] });
  const ids = ['a-0', 'b-0', 'c-0'];
  const { acceptance } = report(ids.map((id) => itemOf(id)));
  expect(acceptance?.members[0]?.kept.map(({ id }) => id)).toEqual(ids);
});

test('a held child cannot have thousands of invented instances adopted', () => {
  const { itemOf, report, root } = restoreWith({ volumes: [{ name: 'data', path: 'data' }] });
  const { acceptance, view } = report(Array.from({ length: 2_000 }, (_, at) => itemOf(`w${at}-0`)));
  expect(view.members[0]?.differences).toContain('service db stops all but 32 of its instances');
  expect(acceptance?.members[0]?.kept).toHaveLength(32);
  expect(root.request(must(acceptance, 'an acceptance'))).toMatchObject({ ok: true });
});

test('invented services do not make the review too large to send', () => {
  const { itemOf, report } = restoreWith({});
  const { view } = report(Array.from({ length: 2_000 }, (_, at) => itemOf('w-0', `s${at}`)));
  expect(view.members[0]?.differences).toHaveLength(1_001);
});
