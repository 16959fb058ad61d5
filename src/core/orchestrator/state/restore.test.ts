/** An orchestrator that starts from an old copy of its log (ADR 0033). */
import { expect, test } from 'vitest';
import { ObjectTable } from '../../../features/artifacts/core/object-table.ts';
import { TaskQueue } from '../../../features/tasks/core/task-queue.ts';
import { limits } from '../../base/limits/limits.ts';
import { UplinkSession } from '../../uplink/uplink-session.ts';
import { reportOf, summary, TestOrchestrator, web } from '../testing/site.ts';
import { apply } from './apply.ts';

const service = (name: string, more = {}) => web({ replicas: 1, ...more }, name);

/** The same requests at the same times lead to the same log. */
function backedUp(): TestOrchestrator {
  const root = new TestOrchestrator();
  root.node('n1');
  root.request(service('a'));
  root.request(service('b'));
  root.converge('n1');
  return root;
}

/** The node has got `c` after the backup, and is offline during the restore. */
function restored(): { readonly root: TestOrchestrator; readonly reconnect: () => void } {
  const lost = backedUp();
  lost.pass(1_000, 'n1');
  lost.request(service('c'));
  const root = backedUp();
  root.pass(2_000, 'n1');
  const reconnect = () => {
    root.told.set('n1', new Map(lost.told.get('n1')));
    root.versions.set('n1', lost.versions.get('n1') ?? 0);
    root.epochs.set('n1', lost.epochs.get('n1') ?? '');
    root.hello(
      'n1',
      lost.on('n1').map((id) => reportOf(id, 'RUNNING')),
    );
  };
  return { root, reconnect };
}

test.each([
  { changes: [], wanted: ['a-1', 'b-2'] },
  { changes: ['d'], wanted: ['a-1', 'b-2', 'd-3'] },
  { changes: ['d', 'e'], wanted: ['a-1', 'b-2', 'd-3', 'e-4'] },
])('a child converges after the changes $changes since the restore', ({ changes, wanted }) => {
  const { reconnect, root } = restored();
  for (const name of changes) root.request(service(name));
  reconnect();
  expect(root.on('n1')).toEqual(wanted);
});

test('a report about an instance of the lost log does not count for one with the same id', () => {
  const { reconnect, root } = restored();
  root.request(service('c', { command: ['other'] }));
  reconnect();
  expect(root.told.get('n1')?.get('c-3')?.spec).toMatchObject({ command: ['other'] });
  expect(root.view('c-3').state).not.toBe('RUNNING');
});

test.each([
  { missed: 1, from: 2 },
  { missed: limits.versionStamps, from: 0 },
])('a child that has missed $missed changes gets those after version $from', ({ from, missed }) => {
  const root = backedUp();
  const epoch = root.epochs.get('n1') ?? '';
  for (let change = 1; change <= missed; change++) {
    root.nowMs += 1;
    root.request(service('a', { stopGrace: `${change + 100}s` }));
  }
  root.versions.set('n1', 2);
  root.epochs.set('n1', epoch);
  root.hello('n1');
  expect(root.saidToChildren.at(-1)).toMatchObject({ from, to: 2 + missed });
});

test('a child does not acknowledge a version of the lost log (child-session/reset-version)', () => {
  const session = new UplinkSession('node', 'test');
  const status = { epoch: 'e/lost', version: 7, summary: summary('n1'), instances: new Map() };
  session.linkOpened('s', status, 0);
  session.desiredReceived({
    type: 'desired',
    session: 's',
    epoch: 'e/new',
    from: 0,
    to: 3,
    more: false,
    set: [],
    unset: [],
    heartbeatMs: 1_000,
  });
  expect(session.report(status, 1_000)).toMatchObject({ version: 0 });
  expect(session.report({ ...status, epoch: 'e/new', version: 3 }, 1_001)?.version).toBe(3);
});

test('numbers of the lost log are skipped, also if one backup is restored twice (state/unique-instance-numbers, artifacts/unique-object-versions)', () => {
  const [first = [], second = []] = [60_000, 3_600_000].map((laterMs) => {
    const { core, nowMs } = backedUp();
    const { state } = core;
    const command = { type: 'recovered', epoch: 'e2', id: 'r', name: 'r', former: ['r'] } as const;
    apply(state, { atMs: nowMs + laterMs, command });
    state.part(ObjectTable).set({ key: 'prices', sha256: '', bytes: 1 }, nowMs);
    const run = Number(state.part(TaskQueue).newRunId('sum').slice('sum-'.length));
    return [state.nextNumber, run, state.part(ObjectTable).get('prices')?.version ?? 0];
  });
  for (const [at, number] of first.entries()) {
    expect(number).toBeGreaterThan(100_000);
    expect(second[at]).toBeGreaterThan(number + 3_000);
  }
});
