import { expect, test } from 'vitest';
import type { LackingGuards } from '../capacity/guards.ts';
import { mergeSummaries } from '../capacity/summaries.ts';
import type { Assignment } from '../model/messages/messages.ts';
import type { Summary } from '../model/messages/summary.ts';
import { explain } from '../placement/explain.ts';
import { demandOf } from '../placement/requirement.ts';
import {
  readStoredAssignments,
  type StoredAssignments,
  writeStoredAssignments,
} from './stored-assignments.ts';
import { assignment, TestNode } from './testing.ts';

const LACKING = { ports: 'install nftables', containers: 'upgrade runc' };
const CLOSED = { ports: [{ reach: 'services' }] };
const CONTAINER = { runtime: 'container', image: 'till' };
const OF_DEVELOPER = { ...CONTAINER, confined: true };

function start(lacking: LackingGuards, saved: StoredAssignments | null = null): TestNode {
  const stored = saved && readStoredAssignments(writeStoredAssignments(saved));
  const node = new TestNode(stored, [], new Set(), { runtimes: ['process', 'container'] });
  node.step({ type: 'guardsChecked', lacking });
  node.connect();
  return node;
}

/** The summary in the hello of a new session. */
function summaryOf(node: TestNode): Summary {
  node.connect();
  const hello = node.sentMessages().findLast((one) => 'summary' in one && one.summary);
  return Reflect.get(hello ?? {}, 'summary');
}

/** Why a region with these nodes is no place for the assignment. */
function explainAbove(nodes: readonly TestNode[], { service, spec }: Assignment) {
  const summary = mergeSummaries(nodes.map((node) => mergeSummaries([summaryOf(node)])));
  const state = { connected: true, cordoned: false, instancesOfService: 0, protocol: 2 };
  const demand = demandOf({ spec, service, tieBreaker: '' });
  return explain(demand, { name: 'south', kind: 'cluster', summary, ...state })?.detail;
}

test.each([
  [CLOSED, 'cannot close ports: install nftables'],
  [OF_DEVELOPER, "cannot confine developers' containers: upgrade runc"],
])('guards/lack-is-unsuitable: %j', (fields, reason) => {
  const [node, wanted] = [start(LACKING), assignment('web-1', fields)];
  expect(explainAbove([node], wanted)).toBe(reason);
  expect(explainAbove([node, start({})], wanted)).toBeUndefined();
  node.want([wanted, assignment('web-2', CONTAINER)]);
  expect(node.core.reports.get('web-1')?.reason).toBe(`the node ${reason}`);
  expect([node.stateOf('web-1'), node.stateOf('web-2')]).toEqual(['REFUSED', 'STARTING']);
  expect(summaryOf(node).conditions).toBeUndefined();

  // Running without a need for the guard earns no exemption.
  node.started('web-2');
  node.want([assignment('web-3', fields)]);
  expect(node.stateOf('web-3')).toBe('REFUSED');
  node.step({ type: 'guardsChecked', lacking: {} });
  expect(explainAbove([node], wanted)).toBeUndefined();
});

test.each([CLOSED, OF_DEVELOPER])('guards/earlier-use-continues: %j', (fields) => {
  const first = start({});
  first.want([assignment('web-1', fields)]);
  first.started('web-1');

  const node = start(LACKING, first.saved); // after a power cut
  expect(node.stateOf('web-1')).toBe('STARTING');
  expect(summaryOf(node).conditions).toMatchObject([{ type: 'Unguarded' }]);
  const next = assignment('web-2', { ...fields, env: { RELEASE: '2' } });
  const other = { ...assignment('db-1', fields), service: 'db' };
  expect(explainAbove([start(LACKING), node], next)).toBeUndefined();
  expect(explainAbove([node], other)).toContain('cannot');

  // An update may remove the old instance before it assigns the new one.
  const emptied = start(LACKING, node.saved && { ...node.saved, assignments: [], version: 0 });
  emptied.want([next, other]);
  expect([emptied.stateOf('web-2'), emptied.stateOf('db-1')]).toEqual(['STARTING', 'REFUSED']);
});

test('a running container that a developer applies unchanged may restart, but not change', () => {
  const first = start(LACKING);
  first.want([assignment('web-1', CONTAINER)]);
  first.started('web-1');
  first.want([assignment('web-1', OF_DEVELOPER)]);
  const node = start(LACKING, first.saved);
  expect(node.stateOf('web-1')).toBe('STARTING');
  expect(explainAbove([node], assignment('web-2', OF_DEVELOPER))).toBeUndefined();
  expect(summaryOf(node).conditions).toMatchObject([{ type: 'Unguarded' }]);

  node.want([assignment('web-2', { ...OF_DEVELOPER, image: 'other' })]);
  expect(node.stateOf('web-2')).toBe('REFUSED');
  const restarted = start(LACKING, node.saved && { ...node.saved, assignments: [], version: 0 });
  restarted.want([assignment('web-3', OF_DEVELOPER)]);
  expect(restarted.stateOf('web-3')).toBe('STARTING');
});

test('a developer can update a container that 0.1.0 has started', () => {
  const assignments = [assignment('web-1', CONTAINER)];
  const node = start(LACKING, { epoch: 'e', version: 0, assignments, refused: [], leaving: [] });
  expect(summaryOf(node).conditions).toBeUndefined();
  node.want([assignment('web-2', OF_DEVELOPER)]);
  expect(node.stateOf('web-2')).toBe('STARTING');
  expect(summaryOf(node).conditions?.[0]?.detail).toContain('upgrade runc');
});
