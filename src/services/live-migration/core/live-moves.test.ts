/** Live migrations at an orchestrator (the `migration/` invariants). */

import { expect, test } from 'vitest';
import type {
  MigrationOrder,
  MigrationReport,
} from '../../../core/model/messages/live-migration.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { WITHOUT_BOOT_FILES } from '../../../core/model/spec/vm.ts';
import { MOVE_TIMEOUT_MS } from '../../../core/orchestrator/state/records.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { routeFromParent, routeFromSource } from './migration-routes.ts';

const spec = serviceSpecSchema.parse({ runtime: 'vm', kernel: 'linux' });
const NODES = ['n1', 'n2', 'n3'];

/** Only n1 and n2 have QEMU. */
function emptySite(): TestOrchestrator {
  const site = new TestOrchestrator();
  for (const name of NODES) site.node(name);
  for (const name of ['n1', 'n2']) site.hello(name, [], {}, ['process', 'vm']);
  site.request({ type: 'cordonChild', child: 'n2', cordoned: true });
  return site;
}

/** vm-1 runs on n1. */
function siteWithMachine(): TestOrchestrator {
  const site = emptySite();
  const blob = { sha256: 'a'.repeat(64), bytes: 1, folder: false };
  site.request({ type: 'applyResource', kind: 'Artifact', name: 'linux', labels: {}, spec: blob });
  site.request({ type: 'applyService', name: 'vm', labels: {}, spec });
  site.request({ type: 'cordonChild', child: 'n2', cordoned: false });
  site.converge(...NODES);
  site.pass(20_000, ...NODES);
  return site;
}

function migrate(site: TestOrchestrator, node: string, live = true) {
  return site.request({ type: 'migrateInstance', instance: 'vm-1', node, live });
}

function orderOf(site: TestOrchestrator, node: string, id: string): MigrationOrder | undefined {
  return site.told.get(node)?.get(id)?.migration;
}

type Phase = MigrationReport['phase'];

function source(site: TestOrchestrator, phase: Phase, more: Partial<MigrationReport> = {}): void {
  site.report('n1', [
    { ...reportOf('vm-1', 'RUNNING'), migration: { id: 'vm-2', phase, ...more } },
  ]);
}

function target(site: TestOrchestrator, phase: Phase, more: Partial<MigrationReport> = {}): void {
  site.report('n2', [
    { ...reportOf('vm-2', 'STARTING'), migration: { id: 'vm-2', phase, ...more } },
  ]);
}

/** The nodes copy vm-1 to vm-2 on n2. */
function transferringSite(): TestOrchestrator {
  const site = siteWithMachine();
  migrate(site, 'n2');
  target(site, 'waiting');
  source(site, 'memory');
  return site;
}

function expectStays(site: TestOrchestrator, problem: string): void {
  expect(site.view('vm-1').migration).toMatchObject({
    phase: 'failed',
    problem: expect.stringContaining(problem),
  });
  expect(site.core.state.instances.get('vm-1')?.migration).toBeUndefined();
  expect(site.core.state.instances.get('vm-2')?.leaving).not.toBeNull();
}

test('the source gets its order when the target waits, and stops when the target is ready', () => {
  const site = siteWithMachine();
  migrate(site, 'n2');
  expect(orderOf(site, 'n2', 'vm-2')).toEqual({ id: 'vm-2', role: 'target' });
  expect(orderOf(site, 'n1', 'vm-1')).toBeUndefined();
  target(site, 'waiting');
  expect(orderOf(site, 'n1', 'vm-1')).toEqual({ id: 'vm-2', role: 'source' });
  source(site, 'disk', { remainingBytes: 7 });
  site.pass(600_000, ...NODES); // longer than update.deadline
  expect(site.view('vm-1')).toMatchObject({ state: 'MIGRATING', migration: { remainingBytes: 7 } });
  target(site, 'resumed', { pauseMs: 80 });
  expect(orderOf(site, 'n2', 'vm-2')).toBeUndefined();
  expect(site.view('vm-1').ready).toBe(true);
  expect(migrate(site, 'n1', false)).toMatchObject({ error: { code: 'conflict' } });
  site.converge('n2');
  expect([site.on('n1'), site.on('n2')]).toEqual([[], ['vm-2']]);
  expect(site.view('vm-2').migration).toMatchObject({ phase: 'resumed', pauseMs: 80 });
});

test('migration/release-after-source: a target that has the machine is released only when the source has left', () => {
  const site = transferringSite();
  source(site, 'paused');
  target(site, 'received');
  source(site, 'left', { id: 'an-earlier-one' });
  site.pass(5_000, ...NODES);
  expect(orderOf(site, 'n2', 'vm-2')).toBeDefined();
  source(site, 'left');
  expect(orderOf(site, 'n2', 'vm-2')).toBeUndefined();
  site.pass(MOVE_TIMEOUT_MS + 1_000, ...NODES); // it never becomes ready, but it has the guest
  expect([site.on('n1'), site.on('n2')]).toEqual([[], ['vm-2']]);
});

test.each<[string, (site: TestOrchestrator) => void]>([
  ['link cut', (site) => source(site, 'failed', { problem: 'link cut' })],
  ['its replacement was lost', (site) => site.pass(120_000, 'n1', 'n3')],
  ['n1 is offline', (site) => site.pass(120_000, 'n2', 'n3')],
  [
    'vm-2 has failed: crashed',
    (site) => {
      source(site, 'left');
      site.report('n2', [reportOf('vm-2', 'FAILED', 'crashed')]);
    },
  ],
  [
    'the nodes are not copying',
    (site) => {
      source(site, 'left');
      site.pass(MOVE_TIMEOUT_MS + 1_000, ...NODES);
    },
  ],
])(
  'migration/failure-removes-successor, migration/bounded-stages: a transfer is given up: %s',
  (problem, fail) => {
    const site = transferringSite();
    fail(site);
    expectStays(site, problem);
  },
);

test('reconcile/resolve-returning-instance: a source that was silent does not displace the successor that has its guest', () => {
  const site = transferringSite();
  target(site, 'resumed');
  site.pass(10_000, 'n2', 'n3');
  expect(site.view('vm-1').state).toBe('LOST');
  site.hello('n1', [reportOf('vm-1', 'RUNNING')], {}, ['process', 'vm']);
  site.pass(1_000, ...NODES);
  expect([site.on('n1'), site.on('n2')]).toEqual([[], ['vm-2']]);
});

test('reconcile/ready-before-stop: an update waits for the end of a live migration', () => {
  const site = transferringSite();
  source(site, 'left');
  site.request({
    type: 'applyService',
    name: 'vm',
    labels: {},
    spec: { ...spec, env: { A: 'b' } },
  });
  target(site, 'resumed');
  expect(Object.keys(site.states())).toEqual(['vm-1', 'vm-2']);
  expect(site.on('n2')).toEqual(['vm-2']);
  site.converge('n2');
  expect(site.core.state.successorOf('vm-2')).toMatchObject({ generation: 2 });
});

test('a cancelled transfer ends with the report of the source', () => {
  const site = transferringSite();
  migrate(site, 'n1', false);
  expect(orderOf(site, 'n1', 'vm-1')?.isCancelled).toBe(true);
  expect(site.on('n2')).toEqual(['vm-2']);
  source(site, 'failed', { problem: 'cancelled' });
  expectStays(site, 'cancelled');
});

test('a move that is cancelled earlier ends at once', () => {
  const site = siteWithMachine();
  migrate(site, 'n2');
  migrate(site, 'n1', false);
  expectStays(site, 'cancelled');
});

test('a target that does not fit is named at once', () => {
  const site = siteWithMachine();
  migrate(site, 'n3');
  expectStays(site, 'it does not fit at n3');
});

test('a request that cannot succeed is refused', () => {
  const site = transferringSite();
  site.request(web({ replicas: 1 }));
  const refusal = (what: string) => ({ error: { what: expect.stringContaining(what) } });
  expect(site.request({ type: 'migrateInstance', instance: 'web-3', live: true })).toMatchObject(
    refusal('has no `runtime: vm` in its spec; migrate it without --live'),
  );
  expect(migrate(site, 'n1')).toMatchObject(refusal('already runs there'));
  expect(migrate(site, 'n3')).toMatchObject(refusal('already being replaced or moved'));
  expect(migrate(site, 'n3', false)).toMatchObject(refusal('is being live-migrated'));
});

test('migration/only-source-connects: only the source reaches the target', () => {
  const site = siteWithMachine();
  const route = (child: string, id: string) => () => routeFromSource(site.core.state, child, id);
  migrate(site, 'n2');
  expect(route('n1', 'vm-1')).toThrow('Not found');
  target(site, 'waiting');
  expect(route('n1', 'vm-1')()).toMatchObject({ id: 'vm-2', child: 'n2' });
  expect(route('n3', 'vm-1')).toThrow('Not found');
  expect(route('n2', 'vm-2')).toThrow('Not found');
});

function clusterWith(...orders: readonly (MigrationOrder | undefined)[]): TestOrchestrator {
  const site = emptySite();
  const sent = { ...spec, ...WITHOUT_BOOT_FILES };
  for (const migration of orders) {
    site.nowMs += 1;
    site.fromParent({ id: 'vm-1', service: 'vm', spec: sent, ...(migration && { migration }) });
    site.converge(...NODES);
  }
  site.request({ type: 'cordonChild', child: 'n2', cordoned: false });
  return site;
}

test('migration/no-boot-under-order: a cluster passes the order of a target on, until the parent ends it', () => {
  const order = { id: 'vm-1', role: 'target' } as const;
  const site = clusterWith(order);
  expect(orderOf(site, 'n1', 'vm-1.1')).toEqual(order);
  expect(routeFromParent(site.core.state, 'vm-1').id).toBe('vm-1.1');
  const later = clusterWith(order, undefined);
  expect(later.told.get('n1')?.get('vm-1.1')).not.toHaveProperty('migration');
  expect(() => routeFromParent(later.core.state, 'vm-1')).toThrow('Not found');
});

test('migration/release-after-source: in a cluster, the replacement of a lost source is no source', () => {
  const site = clusterWith(undefined, { id: 'vm-2', role: 'source' });
  expect(routeFromSource(site.core.state, 'n1', 'vm-1.1')).toBe('vm-1');
  site.pass(120_000, 'n2', 'n3');
  expect(site.told.get('n2')?.get('vm-1.2')).not.toHaveProperty('migration');
});
