/**
 * Orders of live migrations on a node (migration/never-left-paused, migration/no-boot-under-order).
 */

import { expect, test } from 'vitest';
import {
  NOTHING_STORED,
  readStoredAssignments,
  writeStoredAssignments,
} from '../../../core/agent/stored-assignments.ts';
import { TestNode } from '../../../core/agent/testing.ts';
import type {
  MigrationOrder,
  MigrationPhase,
} from '../../../core/model/messages/live-migration.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';

const id = 'vm-1';
const SOURCE = { id: 'vm-2', role: 'source' } as const;
const TARGET = { id, role: 'target' } as const;
const spec = serviceSpecSchema.parse({
  runtime: 'vm',
  kernel: 'linux',
  ports: [{ name: 'http', containerPort: 80 }],
  health: { liveness: { http: { port: 'http' }, threshold: 1 } },
});

function vm(migration?: MigrationOrder): Assignment {
  return { id, service: 'vm', spec, ...(migration && { migration }) };
}

function nodeWith(migration?: MigrationOrder): TestNode {
  const node = new TestNode();
  node.step({ type: 'runtimeAppeared', runtime: 'vm', found: [] });
  node.connect();
  node.want([vm(migration)]);
  node.started(id);
  return node;
}

function restarted({ saved }: TestNode, running: boolean): TestNode {
  const stored = readStoredAssignments(writeStoredAssignments(saved ?? NOTHING_STORED));
  return new TestNode(stored, [{ id, runtime: 'vm', running, exitCode: null, endpoints: [] }]);
}

function enter(node: TestNode, phase: MigrationPhase): void {
  node.step({ type: 'migrationProgressed', id, report: { id: 'vm-2', phase } });
}

/** Lets a minute pass, and answers the checks. Returns their number. */
function check(node: TestNode, outcome: 'passed' | 'failed'): number {
  node.clearEffects();
  node.pass(60_000);
  const checks = node.effects.flatMap((effect) => (effect.type === 'checkHealth' ? effect : []));
  for (const { request } of checks)
    node.step({ type: 'healthChecked', id, request, outcome, problem: '' });
  return checks.length;
}

test('a target is checked only when its guest runs', () => {
  const node = nodeWith(TARGET);
  expect(node.effectsOf('migrateInstance')).toEqual([
    { type: 'migrateInstance', id, order: TARGET },
  ]);
  enter(node, 'received');
  expect([check(node, 'passed'), node.stateOf(id)]).toEqual([0, 'STARTING']);
  enter(node, 'resumed');
  check(node, 'passed');
  expect(node.stateOf(id)).toBe('RUNNING');
});

test('a check is repeated if its answer arrives while the order ends', () => {
  const node = nodeWith(TARGET);
  enter(node, 'resumed');
  node.pass(100);
  const request = node.effects.findLast((effect) => effect.type === 'checkHealth')?.request ?? 0;
  node.want([vm()]);
  node.step({ type: 'healthChecked', id, request, outcome: 'passed', problem: '' });
  node.step({ type: 'migrationEnded', id, isRunning: true });
  const again = node.effects.findLast((effect) => effect.type === 'checkHealth')?.request ?? 0;
  expect(again).toBeGreaterThan(request);
  node.step({ type: 'healthChecked', id, request: again, outcome: 'passed', problem: '' });
  expect(node.stateOf(id)).toBe('RUNNING');
});

test('a target that is given up is killed, and its guest is not continued', () => {
  const node = nodeWith(TARGET);
  enter(node, 'received');
  node.want([], [id]);
  expect(node.effectsOf('endMigration')).toEqual([]);
  expect(node.effectsOf('removeInstance')).toMatchObject([{ graceMs: 0 }]);
});

test.each([SOURCE, TARGET])(
  'migration/no-boot-under-order: a $role boots only after its order has ended',
  (order) => {
    const node = nodeWith(order.role === 'target' ? order : undefined);
    node.want([vm(order)]);
    node.clearEffects();
    node.step({ type: 'instanceExited', id, exitCode: 1, reason: 'crashed' });
    node.pass(600_000);
    expect(node.effectsOf('startInstance')).toEqual([]);
    expect(node.core.nextWakeMs()).toBeGreaterThan(node.nowMs);
    node.want([vm()]);
    node.step({ type: 'migrationEnded', id, isRunning: false });
    expect(node.effectsOf('startInstance')).toMatchObject([{ assignment: vm() }]);
  },
);

test('a source that has left stays ready, and boots if the move is given up', () => {
  const node = nodeWith();
  check(node, 'passed');
  node.want([vm(SOURCE)]);
  enter(node, 'left');
  expect([check(node, 'failed'), node.stateOf(id)]).toEqual([0, 'RUNNING']);
  node.want([vm()]);
  node.step({ type: 'migrationEnded', id, isRunning: false });
  node.pass(60_000);
  expect(node.effectsOf('startInstance')).toHaveLength(1);
  expect(node.core.reports.get(id)?.migration).toBeUndefined();
});

test('migration/no-boot-under-order: a source whose QEMU has ended does not boot after a restart of tendril', () => {
  const before = nodeWith();
  before.want([vm(SOURCE)]);
  const node = restarted(before, false);
  node.pass(600_000);
  expect(node.effects.map(({ type }) => type)).toEqual(['migrateInstance']);
});

test('migration/never-left-paused: a guest is continued if tendril restarts just after its order has ended', () => {
  const before = nodeWith(TARGET);
  before.want([vm()]);
  expect(restarted(before, true).effectsOf('endMigration')).toHaveLength(1);
});
