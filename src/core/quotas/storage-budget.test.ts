/** state/bounded-declarations, state/room-for-repairs */
import { beforeAll, describe, expect, test } from 'vitest';
import { applicationRequest } from '../../services/applications/core/testing/manifests.ts';
import { limits } from '../base/limits/limits.ts';
import type { ClientRequest } from '../model/requests.ts';
import { OrchestratorState } from '../orchestrator/state/state.ts';
import { TestOrchestrator, web } from '../orchestrator/testing/site.ts';
import { setLimits } from '../raft/testing/small-limits.ts';
import { StorageBudget } from './storage-budget.ts';

const refusalAt = (limit: string) => ({
  error: { code: 'limit_reached', what: expect.stringContaining(`more than ${limit}`) },
});
const FULL = refusalAt('9 MiB');
const ACCEPTED = { ok: true };

// test/long/replicas/large-state.test.ts fills a namespace at the real limit.
beforeAll(() => setLimits({ namespaceStoredBytes: 12 * 2 ** 20, storedBytes: 32 * 2 ** 20 }));

function createRoot(...namespaces: string[]): TestOrchestrator {
  const root = new TestOrchestrator({ entriesPerSnapshot: Infinity });
  root.isChecked = false; // its checks serialise the whole state
  for (const name of namespaces)
    root.request({ type: 'applyResource', kind: 'Namespace', name, labels: {}, spec: {} });
  return root;
}

function config(name: string, kilobytes: number) {
  const spec = { data: { list: 'x'.repeat(kilobytes * 1_000) } };
  return { type: 'applyResource', kind: 'Config', name, labels: {}, spec } as const;
}

/** A service without instances, which has eight copies of the config. */
function service(name: string, configName = 'prices', more: object = {}) {
  const configs = Array.from({ length: 8 }, (_, at) => ({
    name: configName,
    folder: `p${at}`,
    onChange: 'restart',
  }));
  return web({ configs, replicas: 0, ...more }, name);
}

/** Applies services of 256 kB until one is refused, and returns that response. */
function fill(root: TestOrchestrator, suffix = '') {
  root.request(config(`prices${suffix}`, 32));
  for (let at = 0; at < 60; at += 1) {
    const response = root.request(service(`s${at}${suffix}`, `prices${suffix}`));
    if (!response?.ok) return response;
  }
  return undefined;
}

test('a full namespace can delete and repeat, and other namespaces are not affected', () => {
  const root = createRoot('shop');
  expect(fill(root)).toMatchObject(FULL);
  expect(root.core.state.services.size).toBe(36);
  expect(JSON.stringify(root.core.state).length).toBeLessThan(limits.namespaceStoredBytes);
  const env = { A: 'x'.repeat(3_000) };
  expect(root.request(service('s0', 'prices', { env }))).toMatchObject(FULL);

  expect(root.request(service('s0'))).toMatchObject({ value: { effect: 'unchanged' } });
  expect(root.request(config('prices', 32))).toMatchObject({ value: { effect: 'unchanged' } });
  expect(root.request(config('prices.shop', 32))).toMatchObject(ACCEPTED);
  expect(root.request(service('till.shop', 'prices.shop'))).toMatchObject(ACCEPTED);
  root.request({ type: 'deleteService', name: 's1' });
  expect(root.request(service('late'))).toMatchObject(ACCEPTED);
});

test('all namespaces together have a limit', () => {
  const root = createRoot('a', 'b');
  for (const suffix of ['', '.a']) expect(fill(root, suffix)).toMatchObject(FULL);
  expect(fill(root, '.b')).toMatchObject(refusalAt('24 MiB'));
});

test('a config may not grow if its services would exceed the limit together', () => {
  const root = createRoot();
  root.request(config('prices', 0));
  for (let at = 0; at < 60; at += 1) root.request(service(`s${at}`));
  expect(root.request(config('prices', 32))).toMatchObject(FULL);
  expect(root.request(config('prices', 1))).toMatchObject(ACCEPTED);
});

test('the members of an application count together', () => {
  const root = createRoot();
  const members = [
    config('prices', 32),
    ...Array.from({ length: 60 }, (_, at) => service(`s${at}`)),
  ];
  const request = { type: 'applyApplication', name: 'shop', labels: {}, isSpread: true, members };
  // The cast is safe: `web` returns a request for a service.
  expect(root.request(request as ClientRequest)).toMatchObject(FULL);
});

test('a full namespace can shrink a config, and change a service without enlarging it', () => {
  const root = createRoot();
  fill(root);
  expect(root.request(service('s0', 'prices', { env: { A: '1' } }))).toMatchObject(ACCEPTED);
  expect(root.request(config('other', 0))).toMatchObject(FULL);
  expect(root.request(config('prices', 1))).toMatchObject({ value: { effect: 'changed' } });
});

describe('an application in a full namespace', () => {
  const release = (kilobytes: number) =>
    applicationRequest('shop', {
      'Config/menu': { data: { list: 'x'.repeat(kilobytes * 1_000) } },
      till: { configs: [{ name: 'menu', folder: 'menu', onChange: 'restart' }] },
    });
  const menuOf = (root: TestOrchestrator) => root.core.state.resource('Config', 'shop-menu')?.spec;

  /** The first version has worked. The second one has a smaller config, and is on trial. */
  function createFullRoot() {
    const root = createRoot();
    root.node('n1');
    root.request(release(50));
    for (let turn = 0; turn < 6; turn += 1) {
      root.converge('n1');
      root.pass(4_000, 'n1');
    }
    const first = menuOf(root);
    fill(root);
    root.request(service('s0', 'prices', { env: { A: '1' } }));
    expect(root.request(release(60))).toMatchObject(FULL);
    expect(root.request(release(50))).toMatchObject({ value: { effect: 'unchanged' } });
    expect(root.request(release(1))).toMatchObject({ value: { effect: 'changed' } });
    expect(menuOf(root)).not.toEqual(first);
    return { root, first };
  }

  test('can be rolled back by hand, and deleted', () => {
    const { first, root } = createFullRoot();
    expect(root.request({ type: 'rollbackApplication', name: 'shop' })).toMatchObject(ACCEPTED);
    expect(menuOf(root)).toEqual(first);
    expect(root.request({ type: 'deleteApplication', name: 'shop' })).toMatchObject(ACCEPTED);
  });

  test('gets its config back when a release fails', () => {
    const { first, root } = createFullRoot();
    for (let turn = 0; turn < 200; turn += 1) root.pass(4_000, 'n1'); // it never becomes ready
    expect(menuOf(root)).toEqual(first);
  });
});

test('earlier versions count, and a restored replica measures the same', () => {
  const root = createRoot();
  fill(root);
  const responses = Array.from({ length: 20 }, (_, at) =>
    root.request(service(`s${at}`, 'prices', { env: { A: '1' } })),
  );
  expect(responses[0]).toMatchObject(ACCEPTED);
  expect(responses.at(-1)).toMatchObject(refusalAt('12 MiB'));
  const restarts = ['s20', 's21'].map((name) => root.request({ type: 'restartService', name }));
  expect(restarts).toMatchObject([ACCEPTED, refusalAt('12 MiB')]);

  const { state } = root.core;
  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect(measureExcess(restored)).toBe(measureExcess(state));
});

function measureExcess(state: OrchestratorState): number {
  const budget = new StorageBudget(state, 'web');
  let bytes = 0;
  while (budget.reserve(-1, 0)) bytes += 1;
  return bytes;
}

test('a refusal that names many services is remembered in short', () => {
  const root = createRoot();
  root.request(config('prices', 0));
  for (let at = 0; at < 100; at += 1) root.request(service(`s${at}`.padEnd(60, 'x')));
  const remove = () =>
    root.request({ type: 'deleteResource', kind: 'Config', name: 'prices' }, 'k');
  const used = { error: { code: 'conflict', what: expect.stringContaining('is used by s0') } };
  expect([remove(), remove()]).toMatchObject([used, used]);
  expect(JSON.stringify([...root.core.state.remembered]).length).toBeLessThan(1_200);
});
