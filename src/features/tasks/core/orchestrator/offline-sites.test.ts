/**
 * Tasks at offline sites (tasks/late-result-counts). The orchestrators are real, and the test
 * carries their messages and speaks for their nodes.
 */
import { describe, expect, it } from 'vitest';
import { must } from '../../../../core/base/assert.ts';
import type { DesiredMessage } from '../../../../core/model/messages/messages.ts';
import { TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { ObjectTable } from '../../../artifacts/core/object-table.ts';
import { usedBlobs } from '../../../artifacts/core/used-blobs.ts';
import { taskKind } from '../kinds/task/kind.ts';
import { taskSchema } from '../kinds/task/schema.ts';
import { runView, taskToRead } from '../run-views.ts';
import type { TaskReport } from '../task-messages.ts';
import { TaskQueue } from '../task-queue.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const PER_SITE = { parallel: 'per-site' };
const NIGHTLY = { ...PER_SITE, schedule: { cron: '0 0 * * *' } };
const nextStart = (_: unknown, afterMs: number) => afterMs - (afterMs % DAY_MS) + DAY_MS;

/** A root with the one-box sites jena and ulm, or a site with the nodes n1 and n2. */
class Level extends TestOrchestrator {
  readonly #online = new Set<string>();
  /** How many of the messages to children `exchange` has handled. */
  #delivered = 0;

  constructor(kind: 'root' | 'site') {
    super({ nextStart, entriesPerSnapshot: 1 });
    for (const name of kind === 'root' ? ['jena', 'ulm'] : ['n1', 'n2']) {
      this.#online.add(name);
      if (kind === 'root') this.cluster(name, [name]);
      else this.node(name);
    }
    if (kind === 'site') this.fromParent();
  }

  get queue(): TaskQueue {
    return this.core.state.part(TaskQueue);
  }

  declare(name: string, more: object): void {
    const spec = { runtime: 'process', command: ['dump'], ...more };
    const header = { apiVersion: 'tendril/v1', kind: 'Task', metadata: { name } };
    const { metadata, spec: parsed } = taskSchema.parse({ ...header, spec });
    this.request(taskKind.applyRequest({ ...metadata, spec: parsed }));
  }

  submit(id: string, more: object): void {
    this.declare(id, more);
    this.request({ type: 'submitRuns', runs: [{ id, name: id }], works: [] });
  }

  run(id: string) {
    return runView(must(this.queue.runs.get(id), id));
  }

  /** Each part as `NODE STATE`. */
  parts(id: string): string[] {
    return this.run(id).parts.map(({ node, state }) => `${node} ${state}`);
  }

  started(child: string): string[] {
    return this.#sent(child).flatMap(({ tasks }) => tasks?.start.map(({ id }) => id) ?? []);
  }

  stopped(child: string): string[] {
    return this.#sent(child).flatMap(({ tasks }) => tasks?.stop ?? []);
  }

  #sent(child: string, from = 0): DesiredMessage[] {
    return this.saidToChildren.slice(from).filter(({ session }) => session.startsWith(child));
  }

  result(child: string, id: string, more: Partial<TaskReport> = {}): void {
    this.report(child, [], [], { tasks: [{ id, outcome: 'succeeded', exitCode: 0, ...more }] });
  }

  cut(child: string): void {
    this.#online.delete(child);
    this.step({ type: 'childLinkClosed', child });
    this.wait(11_000);
  }

  /** The child reconnects, and has these attempts. */
  heal(child: string, ...tasks: TaskReport[]): void {
    this.#online.add(child);
    this.reconnect(child, tasks);
  }

  wait(ms: number): void {
    this.nowMs += ms;
    for (const child of this.#online) this.report(child);
    this.step({ type: 'timePassed' });
  }

  /**
   * Restores the state from its snapshot, which forgets all that the children have reported. The
   * children that are online reconnect with these attempts.
   */
  restart(attempts: Record<string, TaskReport[]> = {}): void {
    const before = JSON.stringify(this.core.state);
    this.step({ type: 'snapshotRestored', snapshot: this.snapshot, index: this.entries.length });
    expect(JSON.stringify(this.core.state)).toBe(before);
    for (const child of this.#online) this.reconnect(child, attempts[child]);
    this.wait(11_000);
  }

  /** Delivers the messages between this root and a site that plays its child `ulm`. */
  exchange(site: Level): void {
    for (let round = 0; round < 3; round += 1) {
      const sent = this.#sent('ulm', this.#delivered);
      this.#delivered = this.saidToChildren.length;
      for (const { tasks } of sent) {
        const version = { epoch: 'p', from: 1, to: 1, more: false, set: [], unset: [] };
        const message = { type: 'desired', session: 'up', heartbeatMs: 1_000, tasks } as const;
        if (tasks)
          site.step({ type: 'uplinkMessageReceived', message: { ...message, ...version } });
      }
      for (const { tasks } of site.saidToParent.splice(0))
        if (tasks) this.report('ulm', [], [], { tasks });
    }
  }
}

describe('a site that goes offline during a run', () => {
  function cutDuringRun(more: object = PER_SITE): Level {
    const root = new Level('root');
    root.submit('a', more);
    root.result('jena', 'a.0.1');
    root.cut('ulm');
    return root;
  }

  it('keeps its attempt, which is neither stopped nor repeated', () => {
    const root = cutDuringRun();
    root.wait(11 * HOUR_MS);
    expect(root.run('a').parts[1]).toMatchObject({ state: 'RUNNING', reason: 'ulm is offline' });
    root.heal('ulm', { id: 'a.1.1' });
    expect(root.run('a').parts[1]).toMatchObject({ reason: '', isWaiting: undefined });
    root.result('ulm', 'a.1.1');
    expect(root.run('a').state).toBe('SUCCEEDED');
    expect([root.started('ulm'), root.stopped('ulm')]).toEqual([['a.1.1'], []]);
  });

  it('keeps an attempt that no other site is selected for, and its failure counts', () => {
    const root = new Level('root');
    root.submit('a', { select: 'cluster=ulm' });
    root.cut('ulm');
    root.wait(HOUR_MS);
    root.heal('ulm', { id: 'a.0.1', outcome: 'failed', exitCode: 3 });
    expect(root.run('a')).toMatchObject({ state: 'FAILED', parts: [{ exitCode: 3 }] });
    expect(root.started('ulm')).toEqual(['a.0.1']);
  });

  it('delivers its result after the deadline and a restart, which starts the next task', () => {
    const root = cutDuringRun();
    root.declare('b', { after: ['a'] });
    root.wait(12 * HOUR_MS);
    expect(root.run('a')).toMatchObject({ state: 'MISSED', endedAtMs: root.nowMs });
    root.restart();
    root.heal('ulm', { id: 'a.1.1' });
    expect(root.stopped('ulm')).toEqual([]);
    expect(root.queue.lastRunOf('b')).toBeNull();
    root.result('jena', 'a.1.1');
    expect(root.run('a').state).toBe('MISSED');
    root.result('ulm', 'a.1.1');
    expect(root.run('a').state).toBe('SUCCEEDED');
    expect(root.queue.lastRunOf('b')).not.toBeNull();
    root.result('ulm', 'a.1.1', { outcome: 'failed' });
    expect(root.run('a').state).toBe('SUCCEEDED');
  });

  it('does not get an attempt after the deadline that it never received', () => {
    const root = cutDuringRun();
    root.wait(12 * HOUR_MS);
    root.heal('ulm');
    expect(root.started('ulm')).toEqual(['a.1.1']);
    expect([root.run('a').state, root.queue.overdue.size]).toEqual(['MISSED', 0]);
  });

  it('stops an overdue attempt if the run is cancelled', () => {
    const root = cutDuringRun();
    root.wait(12 * HOUR_MS);
    root.request({ type: 'cancelRun', id: 'a' });
    root.heal('ulm', { id: 'a.1.1' });
    expect(root.stopped('ulm')).toEqual(['a.1.1']);
  });

  it('uses none of the quota', () => {
    const root = cutDuringRun();
    expect(root.queue.leases.useOf('default').tasks).toBe(0);
    root.heal('ulm', { id: 'a.1.1' });
    expect(root.queue.leases.useOf('default').tasks).toBe(1);
  });

  it('keeps its turn in a rolling run, which stops at the deadline', () => {
    const root = new Level('root');
    root.submit('a', { ...PER_SITE, rolling: 1 });
    root.cut('jena');
    expect(root.started('ulm')).toEqual([]);
    root.wait(12 * HOUR_MS);
    expect(root.parts('a')).toEqual(['jena MISSED', 'ulm CANCELLED']);
  });
});

describe('a site that is offline when a run starts', () => {
  function withoutUlm(): Level {
    const root = new Level('root');
    root.cut('ulm');
    root.wait(HOUR_MS);
    return root;
  }

  it.each(['per-site', 'per-node'])('is named, and runs a %s task when it returns', (parallel) => {
    const root = withoutUlm();
    root.restart();
    root.submit('a', { parallel });
    root.result('jena', 'a.0.1');
    expect(root.run('a')).toMatchObject({
      state: 'QUEUED',
      parts: [{ state: 'SUCCEEDED' }, { node: 'ulm', reason: 'ulm is offline', isWaiting: true }],
    });
    root.heal('ulm');
    expect(root.started('ulm')).toEqual(['a.1.1']);
  });

  it('is dropped from the run if its labels were unknown and do not match', () => {
    const root = withoutUlm();
    root.restart();
    root.submit('a', { ...PER_SITE, select: 'node=jena' });
    root.submit('b', { ...PER_SITE, select: 'cluster=jena' });
    expect(root.parts('a')).toEqual(['jena RUNNING', 'ulm QUEUED']);
    expect(root.parts('b')).toEqual(['jena RUNNING']);
    root.result('jena', 'a.0.1');
    root.heal('ulm');
    expect([root.run('a').state, root.parts('a')]).toEqual(['SUCCEEDED', ['jena SUCCEEDED']]);
    expect(root.started('ulm')).toEqual([]);
  });

  it.each([PER_SITE, { select: 'cluster=ulm' }])('misses a run at its deadline: %o', (more) => {
    const root = withoutUlm();
    root.submit('a', { ...more, offlineDeadline: '2h' });
    root.wait(2 * HOUR_MS);
    root.heal('ulm');
    expect(root.run('a').parts.at(-1)).toMatchObject({
      state: 'MISSED',
      reason: 'ulm is offline; not started by the deadline',
    });
    expect(root.started('ulm')).toEqual([]);
  });

  it.each([2_000, -5])('misses no run early when the clock is set by %d days', (days) => {
    const root = withoutUlm();
    root.wait(10 * DAY_MS);
    root.submit('a', { ...PER_SITE, offlineDeadline: '2h' });
    root.wait(HOUR_MS);
    root.setClock(root.nowMs + days * DAY_MS);
    root.wait(HOUR_MS / 2);
    expect(root.run('a').parts.at(-1)?.state).not.toBe('MISSED');
    root.wait(HOUR_MS);
    expect(root.run('a').parts.at(-1)?.state).toBe('MISSED');
  });

  it('gives up its turn in a rolling run, and gets another one', () => {
    const root = new Level('root');
    root.cut('jena');
    root.submit('a', { ...PER_SITE, rolling: 1 });
    expect(root.started('ulm')).toEqual(['a.1.1']);
    root.heal('jena');
    expect(root.started('jena')).toEqual([]);
    root.result('ulm', 'a.1.1');
    expect(root.started('jena')).toEqual(['a.0.1']);
  });

  it('holds up no nightly run, and gets only the last one after a month', () => {
    const root = withoutUlm();
    root.declare('backup', { ...NIGHTLY, offlineDeadline: '2400h' });
    for (let night = 1; night <= 30; night += 1) {
      root.wait(DAY_MS);
      root.result('jena', `backup-${night}.0.1`);
    }
    expect(root.started('jena')).toHaveLength(30);
    expect(root.parts('backup-29')).toEqual(['jena SUCCEEDED', 'ulm MISSED']);
    root.heal('ulm');
    expect(root.started('ulm')).toEqual(['backup-30.1.1']);
    root.wait(DAY_MS);
    expect(root.started('jena')).toHaveLength(31);
  });
});

describe('a cluster with an offline child', () => {
  const PER_NODE = { parallel: 'per-node', select: 'cluster!=jena' };

  it('names the child to its parent, and passes on the other results and a late one', () => {
    const [root, site] = [new Level('root'), new Level('site')];
    root.submit('a', { ...PER_NODE, outputs: [{ path: 'o', object: `o/\${node.name}` }] });
    root.exchange(site);
    const outputs = [{ sha256: 'ab'.repeat(32), bytes: 3 }];
    const fetchOutputs = (level: Level) => {
      for (const effect of level.featureEffects.splice(0))
        if (effect.type === 'fetchOutputs') level.step({ ...effect, type: 'outputsFetched' });
    };
    const settle = () => {
      fetchOutputs(site);
      root.exchange(site);
      fetchOutputs(root);
      root.exchange(site);
    };
    const keys = () =>
      root.core.state
        .part(ObjectTable)
        .matching('*')
        .map(({ key }) => key);
    site.result('n1', 'a.0.1.0.1', { outputs });
    site.cut('n2');
    settle();
    expect(root.run('a').parts).toMatchObject([
      { node: 'ulm/n1', state: 'SUCCEEDED' },
      { node: 'ulm/n2', reason: 'n2 is offline', isWaiting: true },
    ]);
    expect(keys()).toEqual(['o/n1']);
    site.wait(12 * HOUR_MS);
    settle();
    expect(root.parts('a')).toEqual(['ulm/n1 SUCCEEDED', 'ulm/n2 MISSED']);
    root.restart({ ulm: [{ id: 'a.0.1' }] });
    site.restart();
    site.fromParent();
    site.heal('n2', { id: 'a.0.1.1.1' });
    expect(site.stopped('n2')).toEqual([]);
    site.result('n2', 'a.0.1.1.1', { outputs });
    settle();
    expect([root.run('a').state, keys()]).toEqual(['SUCCEEDED', ['o/n1', 'o/n2']]);
    expect([site.queue.runs.size, root.queue.overdue.size]).toEqual([0, 0]);
  });

  it('gets the next nightly run, which waits only on a node that is still busy', () => {
    const [root, site] = [new Level('root'), new Level('site')];
    const wait = (ms: number) => {
      for (const level of [site, root]) level.wait(ms);
      root.exchange(site);
    };
    root.declare('backup', { ...NIGHTLY, ...PER_NODE, offlineDeadline: '2400h' });
    wait(DAY_MS);
    site.result('n1', 'backup-1.0.1.0.1');
    site.cut('n2');
    root.exchange(site);
    wait(DAY_MS);
    expect(site.started('n1')).toEqual(['backup-1.0.1.0.1', 'backup-2.0.1.0.1']);
    site.heal('n2', { id: 'backup-1.0.1.1.1' });
    expect(site.started('n2')).toEqual(['backup-1.0.1.1.1']);
    site.result('n2', 'backup-1.0.1.1.1');
    expect(site.started('n2')).toEqual(['backup-1.0.1.1.1', 'backup-2.0.1.1.1']);
  });

  it('does not hold up a rolling run for long', () => {
    const [root, site] = [new Level('root'), new Level('site')];
    site.cut('n1');
    root.submit('a', { ...PER_NODE, rolling: 1 });
    root.exchange(site);
    site.result('n2', 'a.0.1.1.1');
    site.wait(61_000);
    root.exchange(site);
    expect(root.parts('a')).toEqual(['ulm/n1 MISSED', 'ulm/n2 SUCCEEDED']);
  });

  it('loses a task to another site that can run it', () => {
    const [root, site] = [new Level('root'), new Level('site')];
    root.cut('jena');
    root.submit('a', {});
    root.heal('jena');
    root.exchange(site);
    for (const node of ['n1', 'n2']) site.cut(node);
    root.exchange(site);
    root.wait(61_000);
    expect(root.run('a').parts).toMatchObject([{ attempt: 2 }]);
  });
});

it('reports the cause of a failure at a site', () => {
  const [root, site] = [new Level('root'), new Level('site')];
  root.submit('a', { ...PER_SITE, select: 'cluster!=jena' });
  root.exchange(site);
  const refusal = { outcome: 'refused', reason: 'needs --isolation optional' } as const;
  for (const node of ['n1', 'n2', 'n1'])
    for (const id of site.started(node)) site.result(node, id, refusal);
  root.exchange(site);
  expect(root.run('a').parts).toMatchObject([
    { state: 'FAILED', reason: 'ulm: n1, n2: needs --isolation optional' },
  ]);
});

describe('a run that a site spreads over its nodes', () => {
  const PER_NODE = { parallel: 'per-node', select: 'cluster!=jena' };

  it('has the output of each node, also once it is cancelled', () => {
    const [root, site] = [new Level('root'), new Level('site')];
    root.submit('a', PER_NODE);
    root.exchange(site);
    const outputs = [
      { child: 'n1', attempt: 'a.0.1.0.1' },
      { child: 'n2', attempt: 'a.0.1.1.1' },
    ];
    expect(taskToRead(site.queue, 'a.0.1')).toEqual(outputs);
    root.request({ type: 'cancelRun', id: 'a' });
    root.exchange(site);
    site.restart();
    expect([site.queue.runs.size, taskToRead(site.queue, 'a.0.1')]).toEqual([0, outputs]);
  });

  it('says why its output files were refused', () => {
    const root = new Level('root');
    root.submit('a', { parallel: 'per-site', outputs: [{ path: 'o', object: `o/\${node.name}` }] });
    const outputs = [{ sha256: 'ab'.repeat(32), bytes: 3 }];
    const places = [{ node: 'box', outcome: 'succeeded', outputs } as const];
    root.result('jena', 'a.0.1', { places });
    root.result('ulm', 'a.1.1', { places });
    for (const effect of root.featureEffects.splice(0))
      if (effect.type === 'fetchOutputs') root.step({ ...effect, type: 'outputsFetched' });
    expect(root.parts('a')).toEqual(['jena/box SUCCEEDED', 'ulm/box SUCCEEDED', 'ulm FAILED']);
    expect(root.run('a').parts[2]?.reason).toContain('would replace o/box');
  });

  it('artifacts/expired-bytes-go: leaves its expiring files to be removed', () => {
    const [root, site] = [new Level('root'), new Level('site')];
    const input = { sha256: 'ab'.repeat(32), bytes: 3 };
    const output = { sha256: 'cd'.repeat(32), bytes: 3 };
    root.request({ type: 'setObjects', objects: [{ key: 'in', ...input, ttl: 60_000 }] });
    root.submit('a', {
      ...PER_NODE,
      inputs: [{ object: 'in', path: 'i' }],
      outputs: [{ path: 'o', object: `o/\${node.name}`, ttl: '1m' }],
    });
    const used = (level: Level) => [...usedBlobs(level.core.state)].map(({ sha256 }) => sha256);
    root.exchange(site);
    expect(used(site)).toEqual([input.sha256]);
    site.result('n1', 'a.0.1.0.1', { outputs: [output] });
    site.result('n2', 'a.0.1.1.1', { outputs: [output] });
    for (const level of [site, root]) {
      for (const effect of level.featureEffects.splice(0))
        if (effect.type === 'fetchOutputs') level.step({ ...effect, type: 'outputsFetched' });
      root.exchange(site);
    }
    const marked = site.core.state.part(ObjectTable).takeExpiringHashes();
    expect([marked, used(site)]).toEqual([[input.sha256, output.sha256], []]);
    root.wait(DAY_MS);
    expect([root.run('a').state, used(root)]).toEqual(['SUCCEEDED', []]);
  });
});
