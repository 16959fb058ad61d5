import { describe, expect, it } from 'vitest';
import { type Assignment, upMessageSchema } from '../model/messages/messages.ts';
import { serviceSpecSchema } from '../model/spec/service.ts';
import {
  readStoredAssignments,
  type StoredAssignments,
  writeStoredAssignments,
} from './stored-assignments.ts';
import { assignment, TestNode } from './testing.ts';

describe('an agent', () => {
  it('saves an assignment before it starts or acknowledges it (agent/save-before-start)', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    const order = node.effects.map((effect) => effect.type);
    expect(order.indexOf('saveAssignments')).toBeLessThan(order.indexOf('startInstance'));
    const acknowledged = node.sentMessages().findIndex((message) => message.version === 1);
    expect(acknowledged).toBeGreaterThan(0);
    expect(node.saved?.assignments.map(({ id }) => id)).toEqual(['web-1']);
  });

  it('starts an assigned instance, and removes it after the assignment (agent/stop-unassigned)', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    node.started('web-1');
    expect(node.stateOf('web-1')).toBe('RUNNING');
    node.want([], ['web-1']);
    expect(node.effectsOf('removeInstance')).toHaveLength(1);
    expect(node.stateOf('web-1')).toBe('STOPPING');
    node.step({ type: 'instanceRemoved', id: 'web-1' });
    expect(node.sentMessages().at(-1)).toMatchObject({ type: 'report', gone: ['web-1'] });
  });

  it('starts an instance when no other one has its volumes (agent/exclusive-volumes)', () => {
    const node = new TestNode();
    const volumes = [{ name: 'data', path: 'data' }];
    node.connect();
    node.want([assignment('web-1', { volumes })]);
    node.started('web-1');
    node.clearEffects();
    // An orchestrator that has lost its state does not know the old instance.
    node.want([assignment('web-2', { volumes }), assignment('web-3.1', { volumes })], ['web-1']);
    expect(node.effectsOf('startInstance')).toMatchObject([{ assignment: { id: 'web-3.1' } }]);
    node.step({ type: 'instanceRemoved', id: 'web-1' });
    expect(node.effectsOf('startInstance')).toMatchObject([{}, { assignment: { id: 'web-2' } }]);
  });

  it.each([
    { volumes: [{ name: 'data', path: 'data' }] },
    { runtime: 'container', image: 'postgres' },
  ])(
    'after a restore, starts %j only once an unknown instance is gone (agent/exclusive-volumes)',
    (spec) => {
      const assignments = [assignment('web-1', spec)];
      const saved = { epoch: 'e', version: 1, assignments, refused: [], leaving: [] };
      const { runtime } = assignment('web-5', spec).spec;
      const newer = { id: 'web-5', runtime, running: true, exitCode: null, endpoints: [] };
      const node = new TestNode(saved, [newer], new Set(), { runtimes: [runtime] });
      expect(node.effectsOf('removeInstance')).toMatchObject([{ id: 'web-5' }]);
      expect(node.effectsOf('startInstance')).toEqual([]);
      node.step({ type: 'instanceRemoved', id: 'web-5' });
      expect(node.effectsOf('startInstance')).toMatchObject([{ assignment: { id: 'web-1' } }]);
    },
  );

  it('waits for a stopping instance of another service that writes to its folder (agent/exclusive-volumes)', () => {
    const node = new TestNode(null, [], new Set(), { runtimes: ['container'] });
    const writer = (id: string, service: string, source: string) => ({
      ...assignment(id, { runtime: 'container', image: 'db', mounts: [{ source, target: '/d' }] }),
      service,
    });
    node.connect();
    node.want([writer('old-1', 'old', '/srv/db')]);
    node.started('old-1');
    node.clearEffects();
    node.want([writer('new-2', 'new', '/srv/db/'), writer('web-3', 'web', '/srv/web')], ['old-1']);
    expect(node.effectsOf('startInstance')).toMatchObject([{ assignment: { id: 'web-3' } }]);
    node.step({ type: 'instanceRemoved', id: 'old-1' });
    expect(node.effectsOf('startInstance')).toMatchObject([{}, { assignment: { id: 'new-2' } }]);
  });

  it('waits for a stopping instance that has its fixed address', () => {
    const node = new TestNode(null, [], new Set(), { runtimes: ['container'] });
    const at = (id: string, ipv4Address: string) => {
      const networks = [{ name: 'back', subnets: [{ subnet: '10.5.0.0/24' }], ipv4Address }];
      return assignment(id, { runtime: 'container', image: 'db', networks });
    };
    node.connect();
    node.want([at('web-1', '10.5.0.5')]);
    node.started('web-1');
    node.clearEffects();
    node.want([at('web-2', '10.5.0.5'), at('web-3', '10.5.0.6')], ['web-1']);
    expect(node.effectsOf('startInstance')).toMatchObject([{ assignment: { id: 'web-3' } }]);
    node.step({ type: 'instanceRemoved', id: 'web-1' });
    expect(node.effectsOf('startInstance')).toMatchObject([{}, { assignment: { id: 'web-2' } }]);
  });

  it('waits for a stopping instance that hands over its fixed port', () => {
    const node = new TestNode();
    const ports = [{ hostPort: 80 }];
    node.connect();
    node.want([assignment('web-1', { ports })]);
    node.started('web-1');
    node.want([{ ...assignment('web-2', { ports }), isStaging: true, replaces: 'web-1' }]);
    const [staging] = node.effects.filter((effect) => effect.type === 'stageInstance');
    if (staging) node.step({ ...staging, type: 'instanceStaged', id: 'web-2', failure: null });
    node.clearEffects();
    node.want([assignment('web-2', { ports })], ['web-1']);
    expect(node.effectsOf('startInstance')).toEqual([]);
    node.step({ type: 'instanceRemoved', id: 'web-1' });
    expect(node.effectsOf('startInstance')).toMatchObject([{ assignment: { id: 'web-2' } }]);
  });

  it('does not name the instance of another namespace that has a fixed port', () => {
    const node = new TestNode();
    node.connect();
    node.want(['bank_db-1', 'evil_x-2'].map((id) => assignment(id, { ports: [{ hostPort: 80 }] })));
    const { reason } = node.core.reports.get('evil_x-2') ?? {};
    expect(reason).toBe('host port tcp/80 is used by another service');
  });

  it('shares a volume only between different services that declare its owner (agent/exclusive-volumes)', () => {
    const node = new TestNode(null, [], new Set(), { runtimes: ['container'] });
    const user = (id: string, more: object = { owner: 'db' }) => {
      const volumes = [{ name: 'data', path: '/d', ...more }];
      const service = id.slice(0, -2);
      return { ...assignment(id, { runtime: 'container', image: 'db', volumes }), service };
    };
    const started = () =>
      node
        .effectsOf('startInstance')
        .flatMap((one) => ('assignment' in one ? one.assignment.id : []));
    node.connect();
    node.want([user('a-1'), user('b-2')]);
    for (const id of started()) node.started(id);
    node.want([user('a-3'), user('db-4', {})]);
    expect(started()).toEqual(['a-1', 'b-2']);
    // `b` is renamed to `c`.
    node.want([user('c-5'), user('r-6', { owner: 'db', readOnly: true })], ['b-2']);
    expect(started()).toEqual(['a-1', 'b-2', 'r-6']);
    node.step({ type: 'instanceRemoved', id: 'b-2' });
    expect(started()).toEqual(['a-1', 'b-2', 'r-6', 'c-5']);
  });

  it('runs replicas with image volumes together, but lets a successor wait (agent/exclusive-volumes)', () => {
    const node = new TestNode(null, [], new Set(), { runtimes: ['container'] });
    const replica = (id: string) => assignment(id, { runtime: 'container', image: 'db' });
    const volume = { name: 'web/image-volumes', id: 'a'.repeat(16), state: 'present' } as const;
    node.connect();
    node.step({ type: 'volumesChanged', reports: [volume] });
    node.want([replica('web-1'), replica('web-2')]);
    for (const id of ['web-1', 'web-2']) node.started(id);
    node.want([replica('web-3')], ['web-1']);
    expect(node.effectsOf('startInstance')).toHaveLength(2);
    node.step({ type: 'instanceRemoved', id: 'web-1' });
    expect(node.effectsOf('startInstance')).toHaveLength(3);
  });

  it('applies changed settings without a restart, and saves them', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    node.started('web-1');
    node.clearEffects();
    node.want([assignment('web-1', { stopGrace: '9s' })]);
    expect(node.effects.map(({ type }) => type)).toEqual(['saveAssignments', 'sendToParent']);
    expect(node.saved?.assignments[0]?.spec.stopGrace).toBe(9_000);
    node.want([], ['web-1']);
    expect(node.effectsOf('removeInstance')).toMatchObject([{ graceMs: 9_000 }]);
  });

  it('replaces an instance whose id gets another program', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    node.started('web-1');
    node.clearEffects();
    node.want([assignment('web-1', { command: ['other'] })]);
    expect(node.effectsOf('removeInstance')).toHaveLength(1);
    node.step({ type: 'instanceRemoved', id: 'web-1' });
    expect(node.effectsOf('startInstance')).toMatchObject([
      { assignment: { spec: { command: ['other'] } } },
    ]);
  });

  it('reports the reason of a restart and the exit code while the instance runs', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    node.started('web-1');
    node.step({
      type: 'instanceExited',
      id: 'web-1',
      exitCode: 137,
      reason: 'killed by SIGKILL (out of memory)',
    });
    node.started('web-1');
    const cause = {
      reason: 'killed by SIGKILL (out of memory), restarted',
      exitCode: 137,
      restarts: 1,
    };
    expect(node.core.reports.get('web-1')).toMatchObject({ state: 'RUNNING', ...cause });
    expect(node.sentMessages().at(-1)).toMatchObject({ changed: [cause] });
  });

  it('stops an instance even if the disk is full (agent/save-before-start)', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('filler-1')]);
    node.started('filler-1');
    node.isDiskWritable = false;
    node.clearEffects();
    node.want([assignment('next-2')], ['filler-1']);
    expect(node.effects.map(({ type }) => type)).toEqual([
      'saveAssignments',
      'removeInstance',
      'sendToParent',
    ]);
    node.step({ type: 'instanceRemoved', id: 'filler-1' });
    expect(node.sentMessages().at(-1)).toMatchObject({ gone: ['filler-1'], version: 1 });
    node.write();
    expect(node.effectsOf('startInstance')).toMatchObject([{ assignment: { id: 'next-2' } }]);
    expect(node.sentMessages().at(-1)).toMatchObject({ version: 2 });
  });

  it('does not start an instance that is removed before its assignment is saved', () => {
    const node = new TestNode();
    node.connect();
    node.isDiskWritable = false;
    node.want([assignment('web-1')]);
    node.want([], ['web-1']);
    node.write();
    expect(node.effectsOf('startInstance')).toEqual([]);
    expect(node.sentMessages().at(-1)).toMatchObject({ version: 2 });
  });

  it('reports large changes of the free disk space, and a full disk at once', () => {
    const node = new TestNode();
    node.connect();
    node.want([]);
    const summary = () => node.sentMessages().flatMap((message) => message.summary ?? [])[0];
    const measure = (freeBytes: number) => {
      node.clearEffects();
      node.step({ type: 'diskMeasured', freeBytes });
      return summary();
    };
    expect(measure(15 * 2 ** 30)?.free.diskBytes).toBe(15 * 2 ** 30);
    expect(measure(14.5 * 2 ** 30)).toBeUndefined();
    expect(measure(13 * 2 ** 30)).not.toHaveProperty('conditions');
    expect(measure(0)).toMatchObject({
      conditions: [{ type: 'DiskFull' }],
      free: { diskBytes: 0 },
      groups: [{ points: [{ free: { diskBytes: 0 } }] }],
    });
    expect(upMessageSchema.safeParse(node.sentMessages()[0]).error).toBeUndefined();
    expect(measure(2 ** 30)).not.toHaveProperty('conditions');
  });

  it('reports a new position and round trip only after large changes', () => {
    const node = new TestNode();
    node.connect();
    node.want([]);
    const measure = (latitude: number, roundTripMs: number) => {
      node.clearEffects();
      const position = { latitude, longitude: 9 };
      node.step({ type: 'loadMeasured', load: 0, position, roundTripMs });
      return node.sentMessages().flatMap((message) => message.summary ?? []);
    };
    expect(measure(45, 20)).toMatchObject([
      { roundTripMs: 20, groups: [{ position: { latitude: 45 } }] },
    ]);
    expect(measure(45.0001, 22)).toEqual([]); // 11 m
    expect(measure(45.1, 22)).toMatchObject([
      { roundTripMs: 20, groups: [{ position: { latitude: 45.1 } }] },
    ]);
    expect(measure(45.1, 80)).toMatchObject([{ roundTripMs: 80 }]);
  });

  it('removes the old program of a reused id, also after a restart of tendril', () => {
    const containerAssignment = {
      ...assignment('web-1'),
      spec: serviceSpecSchema.parse({ runtime: 'container', image: 'x' }),
    };
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    node.clearEffects();
    node.want([], ['web-1']); // while its start is under way
    node.want([containerAssignment]);
    node.started('web-1');
    expect(node.effectsOf('removeInstance')).toMatchObject([{ id: 'web-1', runtime: 'process' }]);
    const found = {
      id: 'web-1',
      runtime: 'process',
      running: true,
      exitCode: null,
      endpoints: [],
    } as const;
    const after = new TestNode(
      readStoredAssignments(writeStoredAssignments(node.saved as StoredAssignments)),
      [found],
    );
    expect(after.effectsOf('removeInstance')).toMatchObject([{ id: 'web-1', runtime: 'process' }]);
    after.step({ type: 'instanceRemoved', id: 'web-1' });
    expect(after.stateOf('web-1')).not.toBe('RUNNING');
  });

  it('restarts a failing instance after growing pauses, which a long run resets', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    const crashAfter = (ranMs: number) => {
      node.started('web-1');
      node.nowMs += ranMs;
      node.clearEffects();
      node.step({ type: 'instanceExited', id: 'web-1', exitCode: 1, reason: 'exited with code 1' });
    };
    crashAfter(10);
    expect(node.effectsOf('startInstance')).toHaveLength(1);
    for (const pauseMs of [1_000, 2_000, 4_000]) {
      crashAfter(10);
      expect(node.stateOf('web-1')).toBe('FAILED');
      expect(node.core.nextWakeMs()).toBeLessThanOrEqual(node.nowMs + pauseMs);
      node.pass(pauseMs - 1);
      expect(node.effectsOf('startInstance')).toHaveLength(0);
      node.pass(1);
      expect(node.effectsOf('startInstance')).toHaveLength(1);
    }
    crashAfter(30_000);
    expect(node.effectsOf('startInstance')).toHaveLength(1);
    expect(node.core.reports.get('web-1')?.restarts).toBe(5);
  });

  it('keeps its back-off and its heartbeats when the clock is set back', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    for (let crash = 0; crash < 2; crash++) {
      node.started('web-1');
      node.step({ type: 'instanceExited', id: 'web-1', exitCode: 1, reason: '' });
    }
    node.clearEffects();
    node.pass(-3_600_000);
    expect(node.effectsOf('startInstance')).toHaveLength(0);
    node.pass(2_000);
    expect(node.effectsOf('startInstance')).toHaveLength(1);
    expect(node.effectsOf('sendToParent').length).toBeGreaterThan(0);
  });

  it('restores its instances after a restart without a parent, and removes strays (agent/stop-unassigned)', () => {
    const assignments = ['a-1', 'b-2', 'c-3'].map((id) => assignment(id));
    const saved = { epoch: 'e', version: 3, assignments, refused: [], leaving: [] };
    const found = [
      { id: 'a-1', runtime: 'process', running: true, exitCode: null, endpoints: [] },
      { id: 'b-2', runtime: 'process', running: false, exitCode: 1, endpoints: [] },
      { id: 'z-9', runtime: 'process', running: true, exitCode: null, endpoints: [] },
    ] as const;
    const node = new TestNode(saved, found);
    expect(node.stateOf('a-1')).toBe('RUNNING');
    expect(
      node
        .effectsOf('startInstance')
        .map((effect) => 'assignment' in effect && effect.assignment.id),
    ).toEqual(['b-2', 'c-3']);
    expect(node.effectsOf('removeInstance')).toMatchObject([{ id: 'z-9' }]);
  });

  it('refuses an instance without resources, runtime or host port, until asked again (agent/no-overcommit)', () => {
    const node = new TestNode();
    node.connect();
    node.want([
      assignment('big-1', { resources: { cpu: 2 } }),
      {
        ...assignment('box-2'),
        spec: serviceSpecSchema.parse({ runtime: 'container', image: 'x' }),
      },
      assignment('port-3', { ports: [{ hostPort: 80 }], resources: { cpu: 1 } }),
      assignment('port-4', { ports: [{ hostPort: 80 }], resources: { cpu: 0 } }),
    ]);
    expect(['big-1', 'box-2', 'port-3', 'port-4'].map((id) => node.stateOf(id))).toEqual([
      'REFUSED',
      'REFUSED',
      'STARTING',
      'REFUSED',
    ]);
    node.step({ type: 'runtimeAppeared', runtime: 'container', found: [] });
    node.want([], ['box-2', 'port-3']);
    node.step({ type: 'instanceStarted', id: 'port-3', endpoints: [] });
    node.step({ type: 'instanceRemoved', id: 'port-3' });
    node.want([
      {
        ...assignment('box-2'),
        spec: serviceSpecSchema.parse({ runtime: 'container', image: 'x' }),
      },
    ]);
    expect(node.stateOf('box-2')).toBe('STARTING');
  });

  it('reports what it cannot do for a running instance', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('open-1')]);
    const warning = 'this node cannot close port http';
    node.step({ type: 'instanceStarted', id: 'open-1', endpoints: [], warning });
    expect(node.core.reports.get('open-1')).toMatchObject({ state: 'RUNNING', reason: warning });
  });

  it('stops instances without its parent only after stopOnNodeAfter (agent/survive-link-loss)', () => {
    const node = new TestNode();
    node.connect();
    node.want([
      assignment('stay-1'),
      assignment('stop-2', { disconnect: { stopOnNodeAfter: '1m' } }),
    ]);
    node.started('stay-1');
    node.started('stop-2');
    node.clearEffects();
    node.step({ type: 'uplinkClosed', silentMs: 0 });
    node.pass(59_999);
    expect(node.effects).toEqual([]);
    node.pass(1);
    expect(node.effectsOf('stopInstance')).toMatchObject([{ id: 'stop-2' }]);
    node.step({ type: 'instanceStopped', id: 'stop-2' });
    node.connect();
    node.want([]);
    expect(node.effectsOf('startInstance')).toHaveLength(1);
  });

  it('starts no instance with stopOnNodeAfter before its parent has answered (agent/survive-link-loss)', () => {
    const assignments = [
      assignment('stay-1'),
      assignment('stop-2', { disconnect: { stopOnNodeAfter: '1m' } }),
      assignment('stop-3', { disconnect: { stopOnNodeAfter: '1m' } }),
      assignment('gone-4', { disconnect: { stopOnNodeAfter: '1m' } }),
    ];
    const stopped = { runtime: 'process', running: false, exitCode: null, endpoints: [] } as const;
    const saved = { epoch: 'e', version: 1, assignments, refused: [], leaving: [] };
    const node = new TestNode(saved, [{ id: 'stop-2', ...stopped }]);
    const started = () =>
      node
        .effectsOf('startInstance')
        .map((effect) => 'assignment' in effect && effect.assignment.id);
    node.pass(3_600_000);
    node.connect();
    expect(started()).toEqual(['stay-1']);
    // The whole desired state, in two messages.
    const message = { type: 'desired', session: 's', epoch: 'e', heartbeatMs: 1_000 } as const;
    const send = (from: number, more: boolean, set: readonly Assignment[]) =>
      node.step({
        type: 'uplinkMessageReceived',
        message: { ...message, from, to: 2, more, set: [...set], unset: [] },
      });
    send(0, true, assignments.slice(0, 2));
    expect(started()).toEqual(['stay-1']);
    send(2, false, assignments.slice(2, 3));
    expect(started()).toEqual(['stay-1', 'stop-2', 'stop-3']);
  });

  it('removes an instance only after its start has finished (agent/one-effect-per-instance)', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    node.want([], ['web-1']);
    expect(node.effectsOf('removeInstance')).toEqual([]);
    node.started('web-1');
    expect(node.effectsOf('removeInstance')).toHaveLength(1);
  });

  it('reports what a start waits for, but not in the place of a failure', () => {
    const node = new TestNode();
    const reason = () => node.core.reports.get('web-1')?.reason;
    node.connect();
    node.want([assignment('web-1'), assignment('web-2')]);
    for (const id of ['web-1', 'web-2'])
      node.step({ type: 'instanceStartProgressed', id, step: 'pulling web:1' });
    expect(reason()).toBe('pulling web:1');
    node.started('web-2');
    expect(node.core.reports.get('web-2')).toMatchObject({ state: 'RUNNING', reason: '' });
    node.step({ type: 'instanceStartFailed', id: 'web-1', isNodeUnable: false, reason: 'refused' });
    node.step({ type: 'instanceStartProgressed', id: 'web-1', step: 'pulling web:1' });
    expect(reason()).toBe('refused, restarted');
  });

  it('makes long reasons and control characters valid for a report', () => {
    const node = new TestNode();
    node.connect();
    node.want([assignment('web-1')]);
    // Twice, because it restarts at once after the first failure.
    for (let failed = 0; failed < 2; failed += 1)
      node.step({
        type: 'instanceStartFailed',
        id: 'web-1',
        isNodeUnable: false,
        reason: `not\n\u001b[2Jfound: ${'x'.repeat(30_000)}`,
      });
    expect(node.stateOf('web-1')).toBe('FAILED');
    expect(JSON.stringify(node.sentMessages())).toContain('not [2Jfound: xxx');
    for (const message of node.sentMessages())
      expect(upMessageSchema.safeParse(message).error).toBeUndefined();
  });
});
