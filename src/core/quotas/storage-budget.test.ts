/** state/bounded-declarations */
import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import type { ClientRequest } from '../model/requests.ts';
import { OrchestratorState } from '../orchestrator/state/state.ts';
import { TestOrchestrator, web } from '../orchestrator/testing/site.ts';
import { StorageBudget } from './storage-budget.ts';

const FULL = { error: { code: 'limit_reached', what: expect.stringContaining('at most 96 MiB') } };
const ACCEPTED = { ok: true };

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

/** Applies services of 2 MB until one is refused, and returns that response. */
function fill(root: TestOrchestrator, suffix = '') {
  root.request(config(`prices${suffix}`, 250));
  for (let at = 0; at < 60; at += 1) {
    const response = root.request(service(`s${at}${suffix}`, `prices${suffix}`));
    if (!response?.ok) return response;
  }
  return undefined;
}

test('a full namespace can delete and repeat, and other namespaces are not affected', () => {
  const root = createRoot('shop');
  expect(fill(root)).toMatchObject(FULL);
  expect(root.core.state.services.size).toBe(50);
  expect(JSON.stringify(root.core.state).length).toBeLessThan(limits.namespaceStoredBytes);
  expect(root.request(service('s0', 'prices', { env: { A: '1' } }))).toMatchObject(FULL);

  expect(root.request(service('s0'))).toMatchObject({ value: { effect: 'unchanged' } });
  expect(root.request(config('prices', 250))).toMatchObject({ value: { effect: 'unchanged' } });
  expect(root.request(config('prices.shop', 250))).toMatchObject(ACCEPTED);
  expect(root.request(service('till.shop', 'prices.shop'))).toMatchObject(ACCEPTED);
  root.request({ type: 'deleteService', name: 's1' });
  expect(root.request(service('late'))).toMatchObject(ACCEPTED);
}, 60_000);

test('all namespaces together have a limit', () => {
  const root = createRoot('a', 'b');
  for (const suffix of ['', '.a']) expect(fill(root, suffix)).toMatchObject(FULL);
  expect(fill(root, '.b')).toMatchObject({ error: { what: expect.stringContaining('256 MiB') } });
}, 60_000);

test('a config may not grow if its services would exceed the limit together', () => {
  const root = createRoot();
  root.request(config('prices', 0));
  for (let at = 0; at < 60; at += 1) root.request(service(`s${at}`));
  expect(root.request(config('prices', 250))).toMatchObject(FULL);
  expect(root.request(config('prices', 10))).toMatchObject(ACCEPTED);
}, 60_000);

test('the members of an application count together', () => {
  const root = createRoot();
  const members = [
    config('prices', 250),
    ...Array.from({ length: 60 }, (_, at) => service(`s${at}`)),
  ];
  const request = { type: 'applyApplication', name: 'shop', labels: {}, isSpread: true, members };
  // The cast is safe: `web` returns a request for a service.
  expect(root.request(request as ClientRequest)).toMatchObject(FULL);
}, 60_000);

test('earlier versions count, and a restored replica measures the same', () => {
  const root = createRoot();
  root.request(config('small', 12));
  root.request(service('web', 'small'));
  fill(root);
  const responses = Array.from({ length: 10 }, () =>
    root.request({ type: 'restartService', name: 'web' }),
  );
  expect(responses[0]).toMatchObject(ACCEPTED);
  expect(responses.at(-1)).toMatchObject(FULL);

  const { state } = root.core;
  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect(measureExcess(restored)).toBe(measureExcess(state));
}, 60_000);

function measureExcess(state: OrchestratorState): number {
  const budget = new StorageBudget(state, 'web');
  let bytes = 0;
  while (budget.reserve(-1)) bytes += 1;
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
