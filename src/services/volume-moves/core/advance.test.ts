/** The phases of a move in the log. The test plays the coordinator. */

import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { encodeCommand } from '../../../core/orchestrator/state/commands.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { volumeViews } from '../../../data/core/volume-requests.ts';
import type { MoveTransition } from './advance.ts';
import { findCurrentHolder } from './last-copy.ts';
import { isInvalidCopy, movesOf } from './records.ts';

const NODES = ['n1', 'n2'];
const volumes = [{ name: 'data', path: 'data' }];
const db = (more = {}) => web({ replicas: 1, volumes, ...more }, 'db');
const migrate = { type: 'migrateInstance', instance: 'db-1' } as const;

const moveAt = ({ core }: TestOrchestrator) => must(movesOf(core.state).at(-1), 'a move');
const holders = ({ core }: TestOrchestrator) => volumeViews(core.state).map(({ child }) => child);
const active = (site: TestOrchestrator) => NODES.map((node) => site.activeOn(node));

function advance(site: TestOrchestrator, transition: MoveTransition) {
  return site.request({ type: 'advanceVolumeMove', id: moveAt(site).data.id, transition });
}

function reportVolume(site: TestOrchestrator, node: string, state: 'present' | 'missing'): void {
  const id = node.slice(1).repeat(16);
  site.report(node, [], [], { volumes: [{ name: 'db/data', id, state }] });
  site.pass(1_000, ...NODES);
}

function startDatabase(more = {}): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(db(more));
  site.converge('n1');
  site.node('n2');
  reportVolume(site, 'n1', 'present');
  return site;
}

function beginSwitch(): TestOrchestrator {
  const site = startDatabase();
  site.request(migrate);
  advance(site, { do: 'prepare', to: 'n2' });
  site.converge(...NODES);
  advance(site, { do: 'copy', nodes: { source: 'n1', target: 'n2' } });
  advance(site, { do: 'switch' });
  return site;
}

test('moves/one-valid-copy: a further replica gets neither copy, before or after the commit', () => {
  const site = beginSwitch();
  site.request({ type: 'scaleService', name: 'db', replicas: 2 });
  reportVolume(site, 'n2', 'present');
  expect([holders(site), active(site)]).toEqual([['n1'], [['db-1'], []]]);
  advance(site, { do: 'commit' });
  site.converge(...NODES);
  site.pass(5_000, ...NODES);
  expect([holders(site), active(site)]).toEqual([['n2'], [[], ['db-2']]]);
  expect(advance(site, { do: 'fail', problem: 'from a former leader' })?.ok).toBe(false);
});

test('moves/commit-after-report: the move fails if the target has reported no volume', () => {
  const site = beginSwitch();
  advance(site, { do: 'commit' });
  expect(moveAt(site)).toMatchObject({ phase: 'failed', cleanup: { source: 'keep' } });
  expect(active(site)).toEqual([['db-1'], []]);
});

test.each([
  ['an update', db({ env: { VERSION: '2' } })],
  ['a deletion', { type: 'deleteService', name: 'db' }],
  ['a cancellation', { ...migrate, node: 'n1' }],
  ['a drain of the target', { type: 'drainChild', child: 'n2', draining: true }],
] as const)('%s just before the commit leaves the data at the source', (_name, request) => {
  const site = beginSwitch();
  reportVolume(site, 'n2', 'present');
  site.request(request);
  advance(site, { do: 'commit' });
  expect([moveAt(site).phase, holders(site), site.on('n2')]).toEqual(['failed', ['n1'], []]);
});

test('the source keeps its copy if the target loses the data before it is ready', () => {
  const site = beginSwitch();
  reportVolume(site, 'n2', 'present');
  advance(site, { do: 'commit' });
  reportVolume(site, 'n2', 'missing');
  advance(site, { do: 'finish', problem: undefined });
  expect(moveAt(site).cleanup.source).toBe('keep');
});

test('a pinned instance stays, and no target is chosen that has a copy of its own', () => {
  expect(startDatabase({ placement: { node: 'n1' } }).request(migrate)).toMatchObject({
    error: { what: expect.stringContaining('is pinned by spec.placement') },
  });
  const site = startDatabase();
  site.request(migrate);
  const choose = () => site.core.chooseMoveTarget(moveAt(site), site.nowMs);
  expect(choose()).toMatchObject({ value: 'n2' });
  reportVolume(site, 'n2', 'present');
  expect(choose()).toMatchObject({ error: 'n2 already has a volume db/data' });
});

test('moves/keep-last-copy: the service returns to the source if the target is removed', () => {
  const site = beginSwitch();
  reportVolume(site, 'n2', 'present');
  advance(site, { do: 'commit' });
  advance(site, { do: 'finish', problem: undefined });
  site.node('n3');
  expect(findCurrentHolder(site.core.state, moveAt(site))).toBe('n2');
  site.request({ type: 'removeChild', child: 'n2', acceptsLoss: true });
  const { data } = moveAt(site);
  expect(site.request({ type: 'forgetMovedCopy', child: 'n1', data })?.ok).toBe(false);
  site.converge('n1');
  site.pass(5_000, 'n1', 'n3');
  expect([holders(site), site.on('n1').length, site.on('n3')]).toEqual([['n1'], 1, []]);
});

test('a restored log takes neither copy for invalid, because the move may have succeeded', () => {
  const site = beginSwitch();
  const command = { type: 'recovered', epoch: 'e2', id: 'r', name: 'r', former: [] } as const;
  const data = encodeCommand({ atMs: site.nowMs, command });
  site.step({ type: 'entryCommitted', index: site.entries.length + 1, data });
  expect(moveAt(site).phase).toBe('failed');
  expect(NODES.filter((node) => isInvalidCopy(site.core.state, node, 'db/data'))).toEqual([]);
});
