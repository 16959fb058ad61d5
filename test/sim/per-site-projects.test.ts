/** A per-site Compose project follows the values of its sites (ADR 0023), in virtual time. */
import { expect, test } from 'vitest';
import { assert, must } from '../../src/core/base/assert.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { expandShop, reconvertShop } from '../../src/features/compose/core/testing/per-site.ts';
import { applicationKind } from '../../src/services/applications/core/kind.ts';
import { Scenario } from './scenario.ts';

const PROJECT = `services:
  db: { image: "db:\${TAG:?}", restart: always, network_mode: none }
  till: { image: "till:\${TAG:?}", restart: always, network_mode: none }
  proxy: { image: proxy, restart: always, network_mode: none }`;

test('a changed value survives a power cut of the root, and restarts only what it changes', async () => {
  const scenario = await Scenario.boot({ clusters: 2 }, 1, 'container');
  const { root, world } = scenario;
  const state = () => must(root.driver, 'the root').core.state;
  const submit = async (request: ClientRequest) =>
    expect(await world.submit(root, request)).toMatchObject({ ok: true });
  const declare = (name: string, TAG: string) =>
    submit({ type: 'applyResource', kind: 'Site', name, labels: {}, spec: { values: { TAG } } });
  const images = () =>
    world.nodes.map(({ host }) => {
      const specs = host.running().map((id) => must(host.instances.get(id), id).assignment.spec);
      return specs.map((spec) => (spec.runtime === 'container' ? spec.image : '')).sort();
    });

  await declare('c1', '1');
  await declare('c2', '2');
  const expanded = expandShop(state(), PROJECT);
  assert(expanded.ok, JSON.stringify(expanded));
  await submit(applicationKind.applyRequest(expanded.value));
  await world.run(20_000);
  const first = ['db:1', 'proxy', 'till:1'];
  expect(images()).toEqual([first, ['db:2', 'proxy', 'till:2']]);
  const starts = scenario.starts();

  await declare('c2', '3');
  root.cutPower();
  await world.run(1_000);
  root.start();
  await world.run(10_000);
  await submit(must(reconvertShop(state()), 'a stale site'));
  for (let passed = 0; passed < 30_000; passed += 100) {
    await world.run(100);
    const own = images()[1]?.join() ?? '';
    expect(own.includes(':2') && own.includes(':3')).toBe(false); // applications/stop-before-start
  }
  expect(images()).toEqual([first, ['db:3', 'proxy', 'till:3']]);
  expect(scenario.starts()).toBe(starts + 2);
  expect(reconvertShop(state())).toBeNull();
});
