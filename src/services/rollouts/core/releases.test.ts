/** Updates that fail, are taken back, or wait for the user. */
import { describe, expect, test } from 'vitest';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { reportOf, TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { serviceView, versionViews } from '../../reconcile/core/service-views.ts';

const NODES = ['n1', 'n2'];

class Release {
  readonly site = new TestOrchestrator();

  constructor(spec: Record<string, unknown> = {}, forMs = 11_000) {
    for (const node of NODES) this.site.node(node);
    this.apply(spec);
    this.run(forMs);
  }

  apply(spec: Record<string, unknown>): void {
    this.site.request(web({ replicas: 2, ...spec }));
  }

  /** The nodes start and stop what they are told, except instances of `broken` versions. */
  run(ms: number, ...broken: readonly number[]): void {
    for (let passed = 0; passed < ms; passed += 500) {
      for (const node of NODES) this.#converge(node, broken);
      this.site.pass(500, ...NODES);
    }
  }

  #converge(node: string, broken: readonly number[]): void {
    const { site } = this;
    const wanted = site.on(node);
    const link = site.core.viewContext(site.nowMs).observations.children.get(node);
    const changed = wanted.flatMap((id) => {
      const generation = site.core.state.instances.get(id)?.generation ?? 0;
      const state = broken.includes(generation) ? 'STARTING' : 'RUNNING';
      return link?.instances.get(id)?.state === state ? [] : reportOf(id, state, 'no answer');
    });
    const gone = [...(link?.instances.keys() ?? [])].filter((id) => !wanted.includes(id));
    if (changed.length + gone.length > 0) site.report(node, changed, gone);
  }

  get ids(): string[] {
    return Object.keys(this.site.states()).toSorted();
  }

  get service() {
    const service = this.site.core.state.services.get('web');
    if (!service) throw new Error('no service');
    return service;
  }

  get view() {
    return serviceView(this.service, this.site.core.viewContext(this.site.nowMs));
  }

  get history() {
    return versionViews(this.service, this.site.core.viewContext(this.site.nowMs));
  }

  get versions(): string[] {
    return this.history.map(
      ({ generation, outcome, isPresent }) => `${generation} ${outcome}${isPresent ? ' *' : ''}`,
    );
  }
}

describe('an update that fails', () => {
  test('returns to the last version that worked, and replaces no instance of it (reconcile/keep-unchanged-program)', () => {
    const release = new Release();
    release.apply({ env: { VERSION: '2' }, update: { deadline: '1m' } });
    release.run(30_000, 2);
    expect(release.ids).toEqual(['web-1', 'web-2', 'web-3']);
    release.run(40_000, 2);
    expect(release.ids).toEqual(['web-1', 'web-2']);
    expect(release.versions).toEqual(['1 worked', '2 failed', '1 worked *']);
    expect(release.view).toMatchObject({
      phase: 'RUNNING',
      failedUpdate: { generation: 2, reason: 'web-3 was not ready for 60 s: no answer' },
    });
    expect(release.view.spec.env).toEqual({});
  });

  test('does so before its deadline when an instance fails again and again', () => {
    const release = new Release();
    release.apply({ env: { VERSION: '2' } });
    const [child = ''] = NODES.filter((node) => release.site.on(node).includes('web-3'));
    const crashed = (restarts: number) => ({ ...reportOf('web-3', 'FAILED', 'exit 1'), restarts });
    release.site.report(child, [crashed(3)]);
    expect(release.versions.at(-1)).toBe('2 open *');
    release.site.report(child, [crashed(4)]);
    expect(release.view.failedUpdate?.reason).toBe('web-3 has failed 5 times: exit 1');
  });

  test('returns to a version that runs, although it has not worked for long', () => {
    const release = new Release({}, 1_000);
    release.apply({ env: { VERSION: '2' }, update: { deadline: '5s' } });
    expect(release.versions).toEqual(['1 open', '2 open *']);
    release.run(10_000, 2);
    expect(release.view).toMatchObject({ failedUpdate: { generation: 2 }, spec: { env: {} } });
    expect(release.ids).toEqual(['web-1', 'web-2']);
  });

  test('also fails if its instance is ready and not ready by turns', () => {
    const release = new Release();
    release.apply({ env: { VERSION: '2' }, update: { deadline: '20s' } });
    for (let turn = 0; turn < 10; turn += 1) {
      release.run(2_000, 2);
      release.run(2_000);
    }
    expect(release.view.failedUpdate?.generation).toBe(2);
  });

  test('goes on trying where no version has worked', () => {
    const release = new Release();
    const site = new TestOrchestrator();
    site.node('n1');
    site.request(web({ replicas: 1 }));
    site.request(web({ replicas: 1, env: { VERSION: '2' }, update: { deadline: '1s' } }));
    site.pass(20_000, 'n1');
    expect(site.core.state.services.get('web')?.generation).toBe(2);
    expect(release.view.failedUpdate).toBeNull();
  });

  test('does not fail because a site is offline', () => {
    const release = new Release();
    const disconnect = { lostAfter: '1h' };
    release.apply({ env: { VERSION: '2' }, update: { deadline: '5s' }, disconnect });
    const [away = ''] = NODES.filter((node) => release.site.on(node).includes('web-3'));
    release.site.pass(30_000, ...NODES.filter((node) => node !== away));
    expect(release.view.failedUpdate).toBeNull();
  });

  test('can be applied again, and is tried again', () => {
    const release = new Release();
    const broken = { env: { VERSION: '2' }, update: { deadline: '5s' } };
    release.apply(broken);
    release.run(10_000, 2);
    release.apply(broken);
    release.run(25_000);
    expect(release.versions).toEqual(['1 worked', '2 failed', '1 open', '3 worked *']);
    expect(release.view.failedUpdate).toBeNull();
  });
});

describe('an update that works', () => {
  test('stops no old instance before the first new one was ready for 10 s (reconcile/prove-version-first)', () => {
    const release = new Release();
    release.apply({ env: { VERSION: '2' } });
    release.run(9_000);
    expect(release.ids).toEqual(['web-1', 'web-2', 'web-3']);
    release.run(4_000);
    expect(release.ids).toEqual(['web-3', 'web-4']);
    release.run(10_000);
    expect(release.versions).toEqual(['1 worked', '2 worked *']);
  });

  test('withdraws an old instance that may have clients (reconcile/unpublish-before-stop)', () => {
    const release = new Release({ ports: [{}] });
    release.site.saidToChildren.length = 0;
    release.apply({ ports: [{}], env: { VERSION: '2' } });
    release.run(20_000);
    const withdrawn = release.site.saidToChildren.flatMap((message) => message.withdrawn ?? []);
    expect(withdrawn.toSorted()).toEqual(['web-1', 'web-2']);
  });
});

test('recreate starts no new instance before the old ones are gone', () => {
  const release = new Release();
  release.apply({ env: { VERSION: '2' }, update: { strategy: 'recreate' } });
  release.site.stage(...NODES);
  expect(NODES.flatMap((node) => release.site.activeOn(node))).toEqual([]);
  release.run(1_000);
  expect(release.ids).toEqual(['web-3', 'web-4']);
});

describe('a canary', () => {
  const canary = { env: { VERSION: '2' }, update: { strategy: 'canary' } };

  test('waits until the user promotes it', () => {
    const release = new Release();
    expect(
      release.site.request({
        type: 'steerRollout',
        action: 'promote',
        kind: 'Service',
        name: 'web',
      }),
    ).toMatchObject({
      error: { code: 'conflict' },
    });
    release.apply(canary);
    release.run(60_000);
    expect(release.ids).toEqual(['web-1', 'web-2', 'web-3']);
    expect(release.view.reason).toContain('tendril rollout promote web');
    expect(release.view.isCanaryReady).toBe(true);
    release.site.request({ type: 'steerRollout', action: 'promote', kind: 'Service', name: 'web' });
    release.run(20_000);
    expect(release.ids).toEqual(['web-3', 'web-4']);
  });

  test('is not needed to return from a version that was promoted', () => {
    const release = new Release({ update: { strategy: 'canary' } });
    release.apply(canary);
    release.site.request({ type: 'steerRollout', action: 'promote', kind: 'Service', name: 'web' });
    release.run(30_000);
    release.site.request({ type: 'rollbackService', name: 'web' });
    release.run(30_000);
    expect(release.view).toMatchObject({ phase: 'RUNNING', spec: { env: {} } });
    expect(release.ids).toEqual(['web-5', 'web-6']);
  });

  test('alone has the new version while other instances move', () => {
    const release = new Release();
    release.apply(canary);
    release.run(20_000);
    release.site.request({ type: 'migrateInstance', instance: 'web-2' });
    release.run(20_000);
    expect(release.ids).toEqual(['web-1', 'web-3', 'web-4']);
    expect(release.site.core.state.instances.get('web-4')?.generation).toBe(1);
    // The canary itself takes over when the instance that it stands beside has to leave.
    release.site.request({ type: 'migrateInstance', instance: 'web-1' });
    release.run(20_000);
    expect(release.ids).toEqual(['web-3', 'web-4']);
  });

  test('ends when the service returns to the version before', () => {
    const release = new Release();
    release.apply(canary);
    release.run(20_000);
    release.site.request({ type: 'rollbackService', name: 'web' });
    release.run(1_000);
    expect(release.ids).toEqual(['web-1', 'web-2']);
  });
});

describe('a rollback', () => {
  const rollback = (to?: number): ClientRequest => ({ type: 'rollbackService', name: 'web', to });

  test('returns to the last version that worked, or to a given one', () => {
    const release = new Release();
    for (const version of ['2', '3']) {
      release.apply({ env: { VERSION: version } });
      release.run(25_000);
    }
    expect(release.site.request(rollback())).toMatchObject({ value: { effect: 'changed' } });
    expect(release.view.spec.env).toEqual({ VERSION: '2' });
    release.run(5_000);
    expect(release.view.phase).toBe('RUNNING');
    release.site.request(rollback(1));
    expect(release.view.spec.env).toEqual({});
    expect(release.site.request(rollback(1))).toMatchObject({ value: { effect: 'unchanged' } });
    expect(release.site.request(rollback(9))).toMatchObject({ error: { code: 'not_found' } });
  });

  test('is refused where there is no earlier version', () => {
    expect(new Release().site.request(rollback())).toMatchObject({ error: { code: 'not_found' } });
  });

  test('keeps the contents of a config that is gone', () => {
    const release = new Release();
    const config = { kind: 'Config', name: 'settings' };
    const data = { LEVEL: 'info' };
    release.site.request({ type: 'applyResource', ...config, labels: {}, spec: { data } });
    release.apply({ configs: [{ name: 'settings' }] });
    release.run(25_000);
    release.apply({ env: { LEVEL: 'debug' } });
    release.site.request({ type: 'deleteResource', ...config });
    release.run(25_000);
    release.site.request(rollback());
    expect(release.view.spec).toMatchObject({ env: { LEVEL: 'info' }, configs: [] });
  });
});

test('a restart replaces all instances, one after the other', () => {
  const release = new Release();
  release.site.request({ type: 'restartService', name: 'web' });
  release.run(5_000);
  expect(release.ids).toEqual(['web-1', 'web-2', 'web-3']);
  release.run(20_000);
  expect(release.ids).toEqual(['web-3', 'web-4']);
  expect(release.history.at(-1)?.change).toBe('restarted');
});

test('the versions of a service are in its snapshot', () => {
  const release = new Release();
  release.apply({ env: { VERSION: '2' } });
  const { state } = release.site.core;
  const restored = (
    state.constructor as typeof import('../../../core/orchestrator/state/state.ts').OrchestratorState
  ).fromJSON(JSON.parse(JSON.stringify(state)), () => '');
  expect(restored.services.get('web')).toEqual(release.service);
});
