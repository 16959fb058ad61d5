import { expect, test } from 'vitest';
import { must } from '../base/assert.ts';
import { readStoredAssignments, writeStoredAssignments } from './stored-assignments.ts';
import { assignment, TestNode } from './testing.ts';

const RUNNING = assignment('db-1');
const STOPPED = { ...RUNNING, stop: { id: 1, by: 'ada' } };

function startStopping(): TestNode {
  const node = new TestNode();
  node.connect();
  node.want([RUNNING]);
  node.started('db-1');
  node.clearEffects();
  node.want([STOPPED]);
  expect(node.effectsOf('stopInstance')).toHaveLength(1);
  return node;
}

test('a stopped instance is kept and stays stopped across a reboot, without a failure', () => {
  const before = startStopping();
  before.step({ type: 'instanceStopped', id: 'db-1' });
  expect(before.effectsOf('removeInstance')).toEqual([]);

  const saved = readStoredAssignments(writeStoredAssignments(must(before.saved, 'assignments')));
  const node = new TestNode(saved, [
    { id: 'db-1', runtime: 'process', running: false, exitCode: 0, endpoints: [] },
  ]);
  node.pass(3_600_000);
  expect(node.effectsOf('startInstance')).toEqual([]);
  const report = () => node.core.reports.get('db-1');
  expect(report()).toMatchObject({ state: 'STOPPED', reason: 'stopped by ada' });
  expect(report()?.lastFailure).toBeUndefined();
});

test('a start that arrives while the program is still exiting takes effect afterwards', () => {
  const node = startStopping();
  node.want([RUNNING]);
  expect(node.effectsOf('startInstance')).toEqual([]);
  node.step({ type: 'instanceStopped', id: 'db-1' });
  expect(node.core.reports.get('db-1')).toMatchObject({ state: 'STARTING', restarts: 0 });
});

test('an instance that is assigned as stopped neither downloads nor starts', () => {
  const node = new TestNode();
  node.connect();
  node.want([{ ...STOPPED, isStaging: true }]);
  node.pass(60_000);
  expect([...node.effectsOf('stageInstance'), ...node.effectsOf('startInstance')]).toEqual([]);
  node.want([{ ...RUNNING, isStaging: true }]);
  expect(node.effectsOf('stageInstance')).toHaveLength(1);
});
