/** Refusals, resources of removed instances, and starts after a crash, each over a restart. */

import { expect, it } from 'vitest';
import type { Assignment } from '../model/messages/messages.ts';
import { serviceSpecSchema } from '../model/spec/service.ts';
import { Agent } from './agent.ts';
import type { AgentEffect, AgentInput, RecoveredInstance } from './contract.ts';
import type { StoredAssignments } from './stored-assignments.ts';
import { testNodeInit } from './testing.ts';

const NOW_MS = 1_000_000;

function assignment(id: string, cpu: number): Assignment {
  return {
    id,
    service: 'web',
    spec: serviceSpecSchema.parse({ runtime: 'process', command: ['serve'], resources: { cpu } }),
  };
}

/** A node with one core. */
function agent(
  saved: StoredAssignments | null,
  found: readonly RecoveredInstance[] = [],
  startCrashes: ReadonlyMap<string, number> = new Map(),
) {
  const core = new Agent(testNodeInit);
  const step = (input: AgentInput, atMs = NOW_MS): readonly AgentEffect[] => core.step(atMs, input);
  const restored = step({ type: 'restored', saved, found, startCrashes });
  step({ type: 'uplinkOpened', session: 's' });
  const want = (set: readonly Assignment[]) =>
    step({
      type: 'uplinkMessageReceived',
      message: {
        type: 'desired',
        session: 's',
        epoch: 'e',
        from: saved?.version ?? 0,
        to: (saved?.version ?? 0) + 1,
        more: false,
        heartbeatMs: 1_000,
        set: [...set],
        unset: [],
      },
    });
  const savedUpTo = (version: number) => step({ type: 'assignmentsSaved', epoch: 'e', version });
  return { core, restored, want, savedUpTo, step };
}

const storedIn = (effects: readonly AgentEffect[]) =>
  effects.flatMap((effect) => (effect.type === 'saveAssignments' ? [effect.stored] : [])).at(-1) ??
  null;
const startsIn = (effects: readonly AgentEffect[]) =>
  effects.flatMap((effect) => (effect.type === 'startInstance' ? [effect.assignment.id] : []));

it('saves a refusal before it reports it, and keeps it after a reboot (agent/durable-refusal)', () => {
  const before = agent(null);
  before.want([assignment('a-1', 0.8), assignment('b-2', 0.8)]);
  const takenUp = before.savedUpTo(1);
  expect(startsIn(takenUp)).toEqual(['a-1']);
  expect(before.core.reports.get('b-2')?.state).toBe('SCHEDULED_NODE');
  const stored = storedIn(takenUp);
  expect(stored?.refused.map(({ id }) => id)).toEqual(['b-2']);
  before.savedUpTo(1);
  expect(before.core.reports.get('b-2')?.state).toBe('REFUSED');

  // Now the instance would fit, but another node may have it already.
  const free = stored && {
    ...stored,
    assignments: stored.assignments.filter(({ id }) => id === 'b-2'),
  };
  const after = agent(free);
  expect(startsIn(after.restored)).toEqual([]);
  expect(after.core.reports.get('b-2')?.state).toBe('REFUSED');
});

it('reserves the resources of an instance until it is removed, also after a restart (agent/no-overcommit)', () => {
  const saved = {
    epoch: 'e',
    version: 3,
    assignments: [],
    refused: [],
    leaving: [assignment('a-1', 0.8)],
  };
  const node = agent(saved, [
    { id: 'a-1', runtime: 'process', running: true, exitCode: null, endpoints: [] },
  ]);
  expect(node.restored).toMatchObject([{ type: 'removeInstance', id: 'a-1' }]);
  node.want([assignment('b-2', 0.8)]);
  expect(startsIn(node.savedUpTo(4))).toEqual([]);
  node.savedUpTo(4);
  expect(node.core.reports.get('b-2')?.state).toBe('REFUSED');
  expect(node.core.reports.get('a-1')?.state).toBe('STOPPING');
});

it('refuses an instance that it cannot start, until asked again (agent/durable-refusal)', () => {
  const node = agent(null);
  node.want([assignment('a-1', 0.8)]);
  node.savedUpTo(1);
  const reason = 'redis-server: not found';
  const failed = node.step({ type: 'instanceStartFailed', id: 'a-1', reason, isNodeUnable: true });
  expect(storedIn(failed)?.refused).toEqual([{ id: 'a-1', reason }]);
  expect(failed.map(({ type }) => type)).toContain('removeInstance');
  expect(node.core.reports.get('a-1')?.state).toBe('STARTING');
  node.savedUpTo(1);
  expect(node.core.reports.get('a-1')).toMatchObject({ state: 'REFUSED', reason });

  // A restart before the removal has finished: still refused, and removed now.
  const found: RecoveredInstance = {
    id: 'a-1',
    runtime: 'process',
    running: false,
    exitCode: null,
    endpoints: [],
  };
  const after = agent(storedIn(failed), [found]);
  expect(after.restored).toMatchObject([{ type: 'removeInstance', id: 'a-1' }]);
  expect(after.core.reports.get('a-1')?.state).toBe('REFUSED');

  // The parent asks again while the first attempt is still being removed.
  node.want([assignment('a-1', 0.8)]);
  node.savedUpTo(1);
  expect(node.core.reports.get('a-1')?.state).toBe('SCHEDULED_NODE');
  expect(startsIn(node.step({ type: 'instanceRemoved', id: 'a-1' }))).toEqual(['a-1']);
});

it.each([
  ['web/data', 'STARTING'],
  ['other/data', 'REFUSED'],
])('with the volume %s, an instance is %s after a failed start', (name, state) => {
  const node = agent(null);
  node.step({ type: 'volumesChanged', reports: [{ name, id: 'a'.repeat(16), state: 'present' }] });
  const web = assignment('a-1', 0.8);
  node.want([{ ...web, spec: { ...web.spec, volumes: [{ name: 'data', path: 'data' }] } }]);
  node.savedUpTo(1);
  node.step({ type: 'instanceStartFailed', id: 'a-1', reason: 'no device', isNodeUnable: true });
  if (state === 'REFUSED') node.savedUpTo(1);
  else expect(node.core.reports.get('a-1')?.restarts).toBe(1);
  expect(node.core.reports.get('a-1')).toMatchObject({
    state,
    reason: expect.stringContaining('no device'),
  });
});

it('does not refuse a new program because the old one failed', () => {
  const node = agent(null);
  node.want([assignment('a-1', 0.8)]);
  node.savedUpTo(1);
  const other = assignment('a-1', 0.8);
  node.want([{ ...other, spec: serviceSpecSchema.parse({ ...other.spec, command: ['other'] }) }]);
  node.savedUpTo(1);
  node.step({
    type: 'instanceStartFailed',
    id: 'a-1',
    reason: 'serve: not found',
    isNodeUnable: true,
  });
  const started = node.step({ type: 'instanceRemoved', id: 'a-1' });
  expect(started).toMatchObject([
    { type: 'startInstance', assignment: { spec: { command: ['other'] } } },
    { type: 'sendToParent' },
  ]);
});

it('does not wake up for a refused instance with stopOnNodeAfter', () => {
  const refused = assignment('a-1', 0.1);
  const stopping = {
    ...refused,
    spec: { ...refused.spec, disconnect: { replace: true, stopOnNodeAfter: 1_000 } },
  };
  const node = agent({
    epoch: 'e',
    version: 3,
    assignments: [stopping],
    refused: [{ id: 'a-1', reason: 'no' }],
    leaving: [],
  });
  node.step({ type: 'uplinkClosed', silentMs: 0 });
  node.step({ type: 'timePassed' }, NOW_MS + 60_000);
  expect(node.core.nextWakeMs()).toBeGreaterThan(NOW_MS + 60_000);
});

it('delays an instance after two crashes during its start, and starts other suspects one by one', () => {
  const assignments = ['a-1', 'b-2', 'c-3', 'd-4'].map((id) => assignment(id, 0.1));
  const saved = { epoch: 'e', version: 3, assignments, refused: [], leaving: [] };
  const node = agent(
    saved,
    [],
    new Map([
      ['a-1', 2],
      ['b-2', 1],
      ['c-3', 1],
    ]),
  );
  expect(startsIn(node.restored)).toEqual(['b-2', 'd-4']);
  expect(node.core.reports.get('a-1')).toMatchObject({
    state: 'FAILED',
    reason: expect.stringContaining('crashed twice while starting this instance, and waits 5m'),
  });
  expect(startsIn(node.step({ type: 'instanceStarted', id: 'b-2', endpoints: [] }))).toEqual([
    'c-3',
  ]);
  // It is tried again later: the instance may not be the cause of the crashes.
  expect(startsIn(node.step({ type: 'timePassed' }, NOW_MS + 299_999))).toEqual([]);
  expect(startsIn(node.step({ type: 'timePassed' }, NOW_MS + 300_000))).toEqual(['a-1']);
});

it('starts the next suspect after a short time, even if the first one starts slowly', () => {
  const saved = {
    epoch: 'e',
    version: 3,
    assignments: [assignment('a-1', 0.1), assignment('b-2', 0.1)],
    refused: [],
    leaving: [],
  };
  const node = agent(
    saved,
    [],
    new Map([
      ['a-1', 1],
      ['b-2', 1],
    ]),
  );
  expect(startsIn(node.restored)).toEqual(['a-1']);
  const wakeMs = node.core.nextWakeMs();
  expect(startsIn(node.step({ type: 'timePassed' }, wakeMs))).toEqual(['b-2']);
});

it('restores a running instance before one that waits for its victims (agent/no-overcommit)', () => {
  const urgent = { ...assignment('b-2', 0.5), isStaging: true as const, displaces: ['a-1'] };
  // The database was updated while the urgent instance was downloading.
  const assignments = [assignment('a-1', 0.5), urgent, assignment('db-4', 0.5)];
  const node = agent({ epoch: 'e', version: 3, assignments, refused: [], leaving: [] });
  expect(startsIn(node.restored)).toEqual(['a-1', 'db-4']);
});

it('says that a staged instance waits for its victims, and not for an old instance', () => {
  const urgent = { ...assignment('b-2', 0.5), isStaging: true as const, displaces: ['a-1'] };
  const assignments = [assignment('a-1', 1), urgent];
  const core = new Agent(testNodeInit);
  const saved = { epoch: 'e', version: 3, assignments, refused: [], leaving: [] };
  const effects = core.step(NOW_MS, {
    type: 'restored',
    saved,
    found: [],
    startCrashes: new Map(),
  });
  for (const effect of effects.filter((one) => one.type === 'stageInstance'))
    core.step(NOW_MS, {
      type: 'instanceStaged',
      id: 'b-2',
      assignment: effect.assignment,
      failure: null,
    });
  const sent = core.step(NOW_MS, { type: 'uplinkOpened', session: 's' });
  expect(JSON.stringify(sent)).toContain(
    'staged; starts when the instances that it preempts have stopped',
  );
});
