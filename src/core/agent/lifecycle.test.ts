import { describe, expect, test } from 'vitest';
import { must } from '../base/assert.ts';
import { limits } from '../base/limits/limits.ts';
import type { Assignment } from '../model/messages/messages.ts';
import { serviceSpecSchema } from '../model/spec/service.ts';
import type { AgentInput } from './contract.ts';
import { readStoredAssignments, writeStoredAssignments } from './stored-assignments.ts';
import { TestNode } from './testing.ts';

const INIT = { runtimes: ['container'] } as const;
const NEVER = { restart: { policy: 'never' } };
const CHECKED = { health: { engine: {} } };

function instance(id: string, spec: object = {}, service = id.replace(/-.*/, '')): Assignment {
  return {
    id,
    service,
    spec: serviceSpecSchema.parse({ runtime: 'container', image: 'x', ...spec }),
  };
}

const needs = (service: string, condition: string, more = {}) => ({
  dependsOn: [{ service, condition, ...more }],
});

class LifecycleNode extends TestNode {
  static with(...assignments: Assignment[]): LifecycleNode {
    const node = new LifecycleNode(null, [], new Set(), INIT);
    node.connect();
    node.want(assignments);
    return node;
  }

  /** Reboots after a shutdown in which each of these instances has exited with code 0. */
  rebooted(...ids: string[]): LifecycleNode {
    const saved = readStoredAssignments(writeStoredAssignments(must(this.saved, 'assignments')));
    const exited = { runtime: 'container', running: false, exitCode: 0, endpoints: [] } as const;
    const found = ids.map((id) => ({ ...exited, id }));
    return new LifecycleNode(saved, found, new Set(), INIT);
  }

  exit(id: string, exitCode: number | null, isInterrupted = false): void {
    this.step({ type: 'instanceExited', id, exitCode, reason: `code ${exitCode}`, isInterrupted });
  }

  /** Completes the instance's next health check. */
  check(id: string, result: Partial<Extract<AgentInput, { type: 'healthChecked' }>>): void {
    this.pass(20_000);
    const effect = this.effects.findLast(
      (one) => one.type === 'checkHealth' && one.assignment.id === id,
    );
    const request = effect?.type === 'checkHealth' ? effect.request : 0;
    this.step({ type: 'healthChecked', id, request, outcome: 'passed', problem: '', ...result });
  }

  get starts(): string[] {
    return this.effects.flatMap((one) => (one.type === 'startInstance' ? one.assignment.id : []));
  }

  report(id: string) {
    return must(this.core.reports.get(id), id);
  }
}

describe('restart policies', () => {
  test.each([
    ['always', 0, 'STARTING'],
    ['on-failure', 0, 'COMPLETED'],
    ['on-failure', 1, 'STARTING'],
    ['never', 0, 'COMPLETED'],
    ['never', 1, 'FAILED'],
  ])('with %s, exit code %i leads to %s', (policy, exitCode, state) => {
    const node = LifecycleNode.with(instance('job-1', { restart: { policy } }));
    node.step({
      type: 'instanceStarted',
      id: 'job-1',
      endpoints: [{ name: 'a', address: 'n1', port: 1 }],
    });
    node.exit('job-1', exitCode);
    node.pass(3_600_000);
    expect(node.stateOf('job-1')).toBe(state);
    expect(node.report('job-1').endpoints).toHaveLength(state === 'STARTING' ? 1 : 0);
    expect(node.core.nextWakeMs()).toBeGreaterThan(node.nowMs);
  });

  test('agent/final-exit-lasts: maxAttempts ends the restarts, also after a reboot', () => {
    const node = LifecycleNode.with(
      instance('job-1', { restart: { policy: 'on-failure', maxAttempts: 2 } }),
    );
    for (let run = 0; run < 3; run += 1) {
      node.started('job-1');
      node.exit('job-1', 1);
      node.pass(60_000);
    }
    expect(node.starts).toHaveLength(3);
    const rebooted = node.rebooted('job-1');
    expect(rebooted.starts).toEqual([]);
    expect(rebooted.report('job-1')).toMatchObject({ isFinal: true, reason: 'code 1' });
  });

  test.each([
    [0, true],
    [143, false],
    [null, false],
  ])('agent/only-own-exits-count: code %s, interrupted: %s', (exitCode, isInterrupted) => {
    const node = LifecycleNode.with(instance('web-1', NEVER));
    node.started('web-1');
    node.exit('web-1', exitCode, isInterrupted);
    expect(node.starts).toHaveLength(2);
    expect(node.rebooted('web-1').starts).toEqual(['web-1']);
  });

  test('a failed start is retried whatever the policy', () => {
    const node = LifecycleNode.with(instance('job-1', NEVER));
    node.step({ type: 'instanceStartFailed', id: 'job-1', reason: 'no link', isNodeUnable: false });
    expect(node.starts).toHaveLength(2);
  });

  test.each([
    [true, 0],
    [false, 1],
  ])(
    'the retry of an interrupted download (%s) is no restart',
    (isDownloadInterrupted, restarts) => {
      const node = LifecycleNode.with(instance('web-1'));
      const failure = {
        id: 'web-1',
        reason: 'no link',
        isNodeUnable: false,
        isDownloadInterrupted,
      };
      node.step({ type: 'instanceStartFailed', ...failure });
      expect(node.starts).toHaveLength(2);
      expect(node.core.reports.get('web-1')).toMatchObject({ restarts });
    },
  );

  test('a completed instance runs again after a stop and a start, or with the policy always', () => {
    const job = instance('job-1', NEVER);
    for (const updates of [[{ ...job, stop: { id: 1, by: 'ada' } }, job], [instance('job-1')]]) {
      const node = LifecycleNode.with(job);
      node.started('job-1');
      node.exit('job-1', 0);
      for (const update of updates) node.want([update]);
      expect([node.starts.length, node.saved?.finished]).toEqual([2, undefined]);
    }
  });
});

describe('agent/dependencies-first', () => {
  function runningShop(): LifecycleNode {
    const dependsOn = [
      { service: 'db', condition: 'healthy' },
      { service: 'job', condition: 'completed' },
    ];
    const node = LifecycleNode.with(
      instance('app-1', { ...NEVER, dependsOn }),
      instance('job-1', { ...NEVER, ...needs('db', 'healthy') }),
      instance('db-1', { ...NEVER, ...CHECKED }),
    );
    node.started('db-1');
    expect(node.report('job-1')).toMatchObject({
      reason: 'waiting for db to become healthy',
      isQueued: true,
      problem: undefined,
    });
    node.check('db-1', {});
    node.started('job-1');
    expect(node.stateOf('job-1')).toBe('STARTING');
    expect(node.report('app-1').reason).toBe('waiting for job to complete');
    node.exit('job-1', 0);
    node.started('app-1');
    expect(node.starts).toEqual(['db-1', 'job-1', 'app-1']);
    return node;
  }

  test('a reboot repeats the order, but not what has completed', () => {
    const node = runningShop().rebooted('app-1', 'job-1', 'db-1');
    node.started('db-1');
    expect(node.starts).toEqual(['db-1']);
    node.check('db-1', {});
    expect([node.starts, node.stateOf('job-1')]).toEqual([['db-1', 'app-1'], 'COMPLETED']);
  });

  test('after a reboot, an unhealthy dependency delays a start only for a while', () => {
    const node = runningShop().rebooted('app-1', 'job-1', 'db-1');
    const endMs = node.nowMs + limits.dependencyWaitMs;
    node.started('db-1');
    node.check('db-1', { outcome: 'failed' });
    expect(node.report('app-1').reason).toBe('waiting for db, which is unhealthy');
    node.pass(endMs - node.nowMs - 1);
    expect([node.starts, node.core.nextWakeMs()]).toEqual([['db-1'], endMs]);
    node.pass(1);
    expect(node.starts).toEqual(['db-1', 'app-1']);
  });

  test('after a reboot, a dependency that has failed for good delays nothing', () => {
    const node = runningShop();
    node.exit('db-1', 1);
    expect(node.rebooted('app-1', 'job-1', 'db-1').starts).toEqual(['app-1']);
  });

  test('after a restore, the migration has to succeed again before the program starts', () => {
    const node = LifecycleNode.with(
      instance('app-1', needs('job', 'completed')),
      instance('job-1', NEVER),
    );
    node.started('job-1');
    node.exit('job-1', 0);
    node.started('app-1');
    const hold = { application: 'app', owners: ['job'], volumes: [], hostFolders: [] };
    node.step({ type: 'holdsChanged', holds: [{ ...hold, mode: 'stop', reason: 'restoring' }] });
    node.step({ type: 'instanceStopped', id: 'app-1' });
    node.step({ type: 'holdsChanged', holds: [] });
    node.started('job-1');
    node.exit('job-1', 1);
    node.pass(limits.dependencyWaitMs);
    expect(node.starts).toEqual(['job-1', 'app-1', 'job-1']);
  });

  test('a new version waits for the new migration, although the old one has completed', () => {
    const node = runningShop();
    node.want([instance('app-2', needs('job', 'completed')), instance('job-2', NEVER)]);
    node.started('job-2');
    node.exit('job-2', 1);
    expect(node.report('app-2')).toMatchObject({
      reason: 'waiting for job, which has failed: code 1',
      problem: { kind: 'unplaced' },
    });
  });

  test.each([
    ['unhealthy', (node: LifecycleNode) => node.check('db-1', { outcome: 'failed' })],
    ['failing', (node: LifecycleNode) => node.exit('db-1', 1)],
  ])('a successor is not staged while its dependency is %s and has no fix', (fault, breakDb) => {
    const node = LifecycleNode.with(instance('app-1'), instance('db-1', CHECKED));
    for (const id of node.starts) node.started(id);
    breakDb(node);
    const staging = { isStaging: true, replaces: 'app-1' } as const;
    node.want([{ ...instance('app-2', needs('db', 'healthy')), ...staging }]);
    const { assignment } = must(
      node.effects.find((one) => one.type === 'stageInstance'),
      'effect',
    );
    node.step({ type: 'instanceStaged', id: 'app-2', assignment, failure: null });
    expect(node.report('app-2')).toMatchObject({
      isStaged: undefined,
      reason: `waiting for db, which is ${fault}`,
    });
    node.want([{ ...instance('db-2', CHECKED), ...staging, replaces: 'db-1' }]);
    expect(node.report('app-2').isStaged).toBe(true);
  });

  test('a step reads each dependency of a large update only a few times', () => {
    const names = Array.from({ length: 30 }, (_, at) => `s${at}`);
    const small = { ...NEVER, resources: { cpu: 0.001, memory: '8Mi' } };
    const node = LifecycleNode.with(...names.map((name) => instance(`${name}-1`, small)));
    for (const id of node.starts) node.started(id);
    let reads = 0;
    const dependOn = (name: string) => ({
      condition: 'completed' as const,
      get service() {
        reads += 1;
        return name;
      },
    });
    const successors = names.map((name, at) => {
      const { spec, ...rest } = instance(`${name}-2`, small);
      const dependsOn = names.slice(0, at).map(dependOn);
      return {
        ...rest,
        spec: { ...spec, dependsOn },
        isStaging: true as const,
        replaces: `${name}-1`,
      };
    });
    node.want(successors);
    reads = 0;
    node.pass(1);
    const count = successors.flatMap(({ spec }) => spec.dependsOn).length;
    expect(reads / count).toBeGreaterThanOrEqual(1);
    expect(reads / count).toBeLessThan(5);
  });

  test('a service of another namespace or level is no dependency', () => {
    const node = LifecycleNode.with(
      instance('app-1', needs('db', 'started')),
      instance('shop_db-1', {}, 'db.shop'),
      instance('db-1.1'),
    );
    for (const id of node.starts) node.started(id);
    expect(node.report('app-1').reason).toBe('waiting for db, which has no instance on this node');
  });

  test('a container waits for the service whose network it shares', () => {
    const node = LifecycleNode.with(instance('app-1', { networkOf: 'vpn' }), instance('vpn-1'));
    expect(node.report('app-1').reason).toBe('waiting for vpn to start');
    node.started('vpn-1');
    expect(node.starts).toEqual(['vpn-1', 'app-1']);
  });

  test('an optional dependency is awaited only while it exists and can succeed', () => {
    const app = instance('app-1', needs('db', 'healthy', { required: false }));
    expect(LifecycleNode.with(app).starts).toEqual(['app-1']);
    const node = LifecycleNode.with(app, instance('db-1', CHECKED));
    node.started('db-1');
    node.check('db-1', { outcome: 'unknown' });
    expect(node.starts).toEqual(['db-1']);
    node.check('db-1', { outcome: 'failed' });
    expect(node.starts).toEqual(['db-1', 'app-1']);
  });

  test('a program that crashes restarts without waiting', () => {
    const node = LifecycleNode.with(instance('app-1', needs('db', 'started')), instance('db-1'));
    node.started('db-1');
    node.started('app-1');
    node.exit('db-1', 1);
    node.exit('app-1', 1);
    expect(node.starts).toEqual(['db-1', 'app-1', 'db-1', 'app-1']);
  });

  test('with restart, a replaced dependency restarts the program once', () => {
    const app = instance('app-1', needs('db', 'started', { restart: true }));
    const node = LifecycleNode.with(app, instance('db-1'));
    node.started('db-1');
    node.started('app-1');
    node.want([instance('db-2')], ['db-1']);
    expect(node.effectsOf('stopInstance')).toEqual([]);
    node.started('db-2');
    node.step({ type: 'instanceStopped', id: 'app-1' });
    node.started('app-1');
    expect(node.effectsOf('stopInstance')).toMatchObject([{ id: 'app-1' }]);
    expect(node.report('app-1')).toMatchObject({ state: 'RUNNING', restarts: 0 });
  });

  test('an instance is not staged while a dependency is missing, so the old one keeps running', () => {
    const assignment = { ...instance('app-2', needs('db', 'started')), isStaging: true } as const;
    const node = LifecycleNode.with(assignment);
    const [effect] = node.effectsOf('stageInstance');
    if (effect?.type === 'stageInstance')
      node.step({
        type: 'instanceStaged',
        id: 'app-2',
        assignment: effect.assignment,
        failure: null,
      });
    expect(node.report('app-2').isStaged).toBeUndefined();
    node.want([instance('db-1')]);
    expect(node.report('app-2').isStaged).toBe(true);
  });
});

describe('health.engine', () => {
  test('an unhealthy container is not ready, and is never restarted', () => {
    const node = LifecycleNode.with(instance('db-1', CHECKED));
    node.started('db-1');
    node.check('db-1', {});
    node.check('db-1', { outcome: 'unknown' });
    expect(node.report('db-1')).toMatchObject({ state: 'RUNNING', ready: undefined });
    for (let count = 0; count < 5; count += 1) {
      node.check('db-1', { outcome: 'failed', problem: 'unhealthy' });
      expect(node.report('db-1')).toMatchObject({ ready: false, reason: 'unhealthy' });
    }
    node.check('db-1', {});
    expect([node.report('db-1').ready, node.effectsOf('stopInstance')]).toEqual([undefined, []]);
  });

  test('a container without a check is not asked again', () => {
    const node = LifecycleNode.with(instance('db-1', CHECKED));
    node.started('db-1');
    node.check('db-1', { hasNoCheck: true });
    node.pass(60_000);
    expect([node.stateOf('db-1'), node.effectsOf('checkHealth').length]).toEqual(['RUNNING', 1]);
  });
});

test('a reboot stops dependents first, and reboot/always-resumes repeats no completed run', () => {
  const node = LifecycleNode.with(
    instance('job-1', NEVER),
    instance('db-1'),
    instance('web-1', needs('db', 'started')),
  );
  const start = (id: string) => node.step({ type: 'instanceStarted', id, endpoints: [] });
  const stops = () => node.effects.flatMap((one) => (one.type === 'stopInstance' ? one.id : []));
  for (const id of ['job-1', 'db-1', 'web-1']) start(id);
  node.exit('job-1', 0);
  node.step({ type: 'rebootChanged', phase: 'announced' });
  expect(stops()).toEqual([]);
  node.step({ type: 'rebootChanged', phase: 'stopping' });
  expect(stops()).toEqual(['web-1']);
  node.step({ type: 'instanceStopped', id: 'web-1' });
  expect(stops()).toEqual(['web-1', 'db-1']);
  node.step({ type: 'instanceStopped', id: 'db-1' });
  node.pass(60_000);
  expect(node.core.hasActiveInstances).toBe(false);
  node.step({ type: 'rebootChanged', phase: 'idle' });
  expect(node.starts.slice(3)).toEqual(['db-1']);
  start('db-1');
  expect(node.starts.slice(3)).toEqual(['db-1', 'web-1']);
});

describe('volumes/no-earlier-migration', () => {
  const VOLUME = { name: 'migrate/data', id: '0123456789abcdef', state: 'present' } as const;
  const member = (id: string, spec: object, release?: number): Assignment => {
    const plain = instance(id, spec);
    const application = { name: 'shop' };
    return { ...plain, spec: { ...plain.spec, application }, ...(release && { release }) };
  };
  const step = (id: string, release: number, spec: object) =>
    member(id, { ...NEVER, volumes: [{ name: 'data', path: '/data' }], ...spec }, release);

  /** Replaces the migration, and returns whether it has run. */
  function run(node: LifecycleNode, next: Assignment, exitCode = 0): boolean {
    const old = [...node.core.reports.keys()].filter((id) => id.startsWith('migrate'));
    node.want([next], old);
    for (const id of old) node.step({ type: 'instanceRemoved', id });
    if (!node.starts.includes(next.id)) return false;
    node.started(next.id);
    node.exit(next.id, exitCode);
    return true;
  }

  /** The release 1 has completed, and the release 2 has failed halfway. */
  function migrate(second: object = { image: 'two' }): LifecycleNode {
    const node = LifecycleNode.with(member('app-1', needs('migrate', 'completed')));
    node.step({ type: 'volumesChanged', reports: [VOLUME] });
    expect(run(node, step('migrate-1', 1, {}))).toBe(true);
    expect(run(node, step('migrate-2', 2, second), 1)).toBe(true);
    return node;
  }

  test.each([
    ['a rollback', { image: 'two' }, step('migrate-3', 1, {})],
    ['a rollback with new values', { image: 'two' }, step('migrate-3', 1, { env: { A: 'b' } })],
    ['a rollback of a variable', { env: { TO: '2' } }, step('migrate-3', 1, {})],
    ['a release that reverts it', { image: 'two' }, step('migrate-3', 3, {})],
  ])('the earlier program counts as completed after %s and a reboot', (_, second, earlier) => {
    const node = migrate(second).rebooted();
    node.connect();
    node.want([member('app-1', needs('migrate', 'completed'))]);
    expect(run(node, earlier)).toBe(false);
    expect(node.report(earlier.id)).toMatchObject({
      state: 'COMPLETED',
      reason: 'skipped: version 2 has run a later migration',
    });
    expect(node.rebooted().report(earlier.id).state).toBe('COMPLETED');
  });

  test('the newest migration runs again, and so does a new one with a reused number', () => {
    const node = migrate();
    expect(run(node, step('migrate-3', 2, { image: 'two' }))).toBe(true);
    expect(run(node, step('migrate-4', 1, { image: 'three' }))).toBe(true);
  });

  test('the earlier program runs on older data, and not on a later snapshot', () => {
    const node = migrate();
    const later = node.core.migrated.releasesOf('shop');
    node.step({ type: 'dataReplaced', application: 'shop', releases: [] });
    expect(run(node, step('migrate-3', 1, {}))).toBe(true);
    node.step({ type: 'dataReplaced', application: 'shop', releases: later });
    expect(run(node, step('migrate-4', 1, {}))).toBe(false);
  });

  test('volumes/no-unearned-skip: an import counts only what the other volumes have had too', () => {
    const node = migrate();
    const { migrated } = node.core;
    const own = migrated.findByVolumes([VOLUME.name]).flatMap(({ releases }) => releases);
    const later = own.map((one) => ({ ...one, release: 3, completed: [...one.completed, 7] }));
    const earlier = own.map((one) => ({ ...one, release: 1 }));
    expect(own).toMatchObject([{ release: 2, completed: { length: 1 } }]);
    expect(migrated.mergeImport('shop', VOLUME.name, later)).toEqual(later);
    expect(migrated.mergeImport('shop', 'app/uploads', later)).toEqual([{ ...own[0], release: 3 }]);
    expect(migrated.mergeImport('shop', 'app/uploads', earlier)).toEqual(own);
  });

  test('the earlier program runs on a new volume', () => {
    const node = migrate();
    node.step({ type: 'volumesChanged', reports: [{ ...VOLUME, id: 'fedcba9876543210' }] });
    expect(run(node, step('migrate-3', 1, {}))).toBe(true);
  });

  test('the record ends with its application', () => {
    const node = migrate();
    node.want([], ['app-1', 'migrate-2']);
    expect([node.core.migrated.releasesOf('shop'), node.saved?.migrated]).toEqual([[], undefined]);
  });

  test('a program that the record has dropped runs again', () => {
    const node = migrate();
    for (let at = 3; at < 3 + limits.completedMigrations; at++)
      run(node, step(`migrate-${at}`, at, { image: `x${at}` }));
    expect(run(node, step('migrate-98', 3, { image: 'x3' }))).toBe(false);
    expect(run(node, step('migrate-99', 1, {}))).toBe(true);
  });
});
