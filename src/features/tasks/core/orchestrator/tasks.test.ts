/**
 * Tasks in an orchestrator: tasks/one-result, tasks/one-state-per-part and tasks/unique-attempts of
 * features/tasks/core/task-queue.ts.
 */
import { describe, expect, it } from 'vitest';
import { must } from '../../../../core/base/assert.ts';
import { summary, TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { siteKind } from '../../../../services/sites/core/kind.ts';
import { siteSchema } from '../../../../services/sites/core/schema.ts';
import { manifest } from '../../../../services/sites/core/testing/tree.ts';
import { ObjectTable } from '../../../artifacts/core/object-table.ts';
import type { RunView } from '../run-view.ts';
import { runView } from '../run-views.ts';
import { taskSpecSchema, workOf } from '../task.ts';
import type { TaskOrders, TaskReport } from '../task-messages.ts';
import { TaskQueue } from '../task-queue.ts';

class TaskSite extends TestOrchestrator {
  submit(id: string, more: object = {}) {
    const spec = taskSpecSchema.parse({ runtime: 'process', command: ['sort'], ...more });
    const work = workOf(spec);
    return this.request({
      type: 'submitRuns',
      runs: [{ id, name: 'sort', work: 0 }],
      works: [work],
    });
  }

  run(id: string): RunView {
    return runView(must(this.core.state.part(TaskQueue).runs.get(id), id));
  }

  /** The attempts that a child was told to start, in order. */
  leased(): string[] {
    return this.saidToChildren.flatMap(({ tasks }) => tasks?.start.map(({ id }) => id) ?? []);
  }

  stopped(): string[] {
    return this.saidToChildren.flatMap(({ tasks }) => tasks?.stop ?? []);
  }

  /** It is a cluster, and its parent sends these orders. */
  receiveParentOrders(orders: Partial<TaskOrders>): void {
    const tasks = { works: [], start: [], stop: [], recorded: [], ...orders };
    const version = { epoch: 'p', from: 1, to: 1, more: false, set: [], unset: [] };
    const message = { type: 'desired', session: 'up', heartbeatMs: 1_000, tasks } as const;
    this.step({ type: 'uplinkMessageReceived', message: { ...message, ...version } });
  }

  /** What it has last reported to its parent about an attempt. */
  reportedTask(id: string): TaskReport | undefined {
    return this.saidToParent.flatMap(({ tasks }) => tasks ?? []).findLast((one) => one.id === id);
  }

  result(child: string, id: string, more: Partial<TaskReport> = {}): void {
    this.report(child, [], [], { tasks: [{ id, outcome: 'succeeded', exitCode: 0, ...more }] });
  }
}

const HALF = { resources: { cpu: 0.5 } };

describe('tasks', () => {
  it('are leased to nodes with room, in order, and recorded once', () => {
    const site = new TaskSite();
    site.node('n1');
    for (const id of ['a', 'b', 'c']) site.submit(id, HALF);
    expect(site.leased()).toEqual(['a.0.1', 'b.0.1']);
    site.result('n1', 'a.0.1', { output: 'x' });
    expect(site.run('a')).toMatchObject({
      state: 'SUCCEEDED',
      parts: [{ node: 'n1', attempt: 1, exitCode: 0, output: 'x' }],
    });
    expect(site.leased()).toEqual(['a.0.1', 'b.0.1', 'c.0.1']);
    expect(site.saidToChildren.at(-1)?.tasks?.recorded).toEqual(['a.0.1']);
    site.result('n1', 'a.0.1', { outcome: 'failed', exitCode: 1 });
    expect(site.run('a').state).toBe('SUCCEEDED');
  });

  it('wait for a node whose fault affects their runtime', () => {
    const site = new TaskSite();
    site.node('n1');
    const reportFault = (type: string) => {
      const conditions = [{ type, node: 'n1', detail: 'is broken' }];
      site.report('n1', [], [], { summary: { ...summary('n1'), conditions } });
    };
    reportFault('DiskUnwritable');
    site.submit('a');
    site.pass(1_000, 'n1');
    expect(site.leased()).toEqual([]);
    reportFault('EngineDown');
    site.pass(1_000, 'n1');
    expect(site.leased()).toEqual(['a.0.1']);
  });

  it('get the name of their cluster from the orchestrator of their node', () => {
    const site = new TaskSite();
    site.node('n1');
    site.cluster('garching', ['n1']);
    site.submit('a', { env: { AT: `\${cluster.name}` }, parallel: 'per-site' });
    const works = site.saidToChildren.flatMap(({ tasks }) => tasks?.works ?? []);
    expect(works.map(({ program }) => program.env.AT).sort()).toEqual([`\${cluster.name}`, 'site']);
  });

  it('get only the values of their own site (values/own-rows-only)', () => {
    const site = new TaskSite();
    for (const name of ['graz', 'jena', 'ulm']) site.cluster(name, ['n1']);
    for (const name of ['graz', 'ulm']) {
      const spec = { values: { BUCKET: `backups-${name}` } };
      site.request({ type: 'applyResource', kind: 'Site', name, labels: {}, spec });
    }
    site.submit('a', { env: { TO: `\${site.values.BUCKET}` }, parallel: 'per-site' });
    const works = site.saidToChildren.flatMap(({ tasks }) => tasks?.works ?? []);
    const found = works.map(({ program }) => JSON.stringify(program).match(/backups-\w+/g));
    expect(found.map((names) => names?.join() ?? 'none').sort()).toEqual([
      'backups-graz',
      'backups-ulm',
      'none',
    ]);
  });

  it('with too many parts are refused', () => {
    const site = new TaskSite();
    for (let run = 0; run < 10; run++) site.submit(`a${run}`, { parallel: 10_000 });
    expect(site.submit('b')).toMatchObject({ error: { code: 'limit_reached' } });
  });

  it('with a known id are not submitted again', () => {
    const site = new TaskSite();
    expect(site.submit('a')).toMatchObject({ value: { effect: 'created' } });
    expect(site.submit('a')).toMatchObject({ value: { effect: 'unchanged' } });
  });

  it('are repeated after a failure, with a growing pause', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('a', { retries: 2, retryAfter: 1_000 });
    const failure = { outcome: 'failed', exitCode: 1 } as const;
    site.result('n1', 'a.0.1', failure);
    site.pass(500, 'n1');
    expect(site.leased()).toEqual(['a.0.1']);
    site.pass(500, 'n1');
    site.result('n1', 'a.0.2', failure);
    site.pass(1_500, 'n1');
    expect(site.leased()).toEqual(['a.0.1', 'a.0.2']);
    site.pass(500, 'n1');
    site.result('n1', 'a.0.3', failure);
    expect(site.run('a')).toMatchObject({ state: 'FAILED', parts: [{ attempt: 3, exitCode: 1 }] });
  });

  it('are repeated on time after the clock was set back', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('a', { retries: 1, retryAfter: 1_000 });
    site.result('n1', 'a.0.1', { outcome: 'failed', exitCode: 1 });
    site.nowMs -= 600_000;
    site.pass(2_000, 'n1');
    expect(site.leased()).toEqual(['a.0.1', 'a.0.2']);
  });

  it('are leased ahead to a quick node, but only as many as it has just ended', () => {
    const site = new TaskSite();
    site.node('n1');
    for (let run = 0; run < 100; run++) site.submit(`a${run}`, HALF);
    for (let ended = 1; ended <= 12; ended++) {
      site.result('n1', must(site.leased()[ended - 1], 'a lease'));
      expect(site.leased().length - ended).toBeLessThanOrEqual(2 + ended);
    }
    expect(site.leased().length).toBeGreaterThan(2 + 12);
  });

  it('of a silent node are leased to another one, and its success still counts', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('a');
    site.node('n2');
    site.pass(62_000, 'n2');
    expect(site.leased()).toEqual(['a.0.1', 'a.0.2']);
    site.hello('n1');
    site.result('n1', 'a.0.1', { outcome: 'failed', exitCode: 1 });
    expect(site.run('a').state).toBe('RUNNING');
    site.result('n1', 'a.0.1');
    expect(site.run('a')).toMatchObject({ state: 'SUCCEEDED', parts: [{ node: 'n1' }] });
    expect(site.stopped()).toEqual(['a.0.2']);
  });

  it('are not leased ahead to a node that returns them', () => {
    const site = new TaskSite();
    site.node('n1');
    for (let run = 0; run < 20; run++) site.submit(`a${run}`, HALF);
    const result = { outcome: 'returned', exitCode: undefined } as const;
    for (let at = 0; at < 12; at++) site.result('n1', must(site.leased()[at], 'a lease'), result);
    expect(site.leased().length).toBe(2 + 12);
  });

  it('do not end by the report of a node that never had them', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('a');
    site.node('n2');
    for (const id of ['a.0.1', 'a.0.999']) site.result('n2', id);
    expect(site.run('a').state).toBe('RUNNING');
  });

  it('are stopped at their end on a node that was silent and has them still', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('a');
    site.node('n2');
    site.pass(62_000, 'n2');
    site.hello('n1');
    site.request({ type: 'cancelRun', id: 'a' });
    expect(site.stopped().sort()).toEqual(['a.0.1', 'a.0.2']);
  });

  it('wait for a node that is away if all others have refused them, and let others pass', () => {
    const site = new TaskSite();
    site.node('n1');
    site.node('n2');
    site.step({ type: 'childLinkClosed', child: 'n2' });
    site.submit('a');
    site.result('n1', 'a.0.1', { outcome: 'refused', exitCode: undefined, reason: 'no sort' });
    expect(site.run('a').state).toBe('QUEUED');
    site.submit('b');
    expect(site.run('b')).toMatchObject({ state: 'RUNNING', parts: [{ node: 'n1' }] });
    site.hello('n2');
    expect(site.run('a')).toMatchObject({ state: 'RUNNING', parts: [{ node: 'n2' }] });
  });

  it('with long results are recorded in several entries', () => {
    const site = new TaskSite();
    site.cluster('garching', ['g1', 'g2']);
    const place = { outcome: 'succeeded', output: 'x'.repeat(1_024) } as const;
    const places = Array.from({ length: 300 }, () => place);
    const ids = ['a', 'b', 'c'];
    for (const id of ids) site.submit(id, { parallel: 'per-node' });
    const before = site.entries.length;
    const tasks = ids.map((id) => ({ id: `${id}.0.1`, outcome: 'succeeded' as const, places }));
    site.report('garching', [], [], { tasks });
    expect(ids.map((id) => site.run(id).state)).toEqual(['SUCCEEDED', 'SUCCEEDED', 'SUCCEEDED']);
    expect(site.entries.length - before).toBe(3);
  });

  it('are leased again to a node that has forgotten them', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('a');
    site.hello('n1');
    expect(site.leased()).toEqual(['a.0.1', 'a.0.1']);
  });

  it('that no node can run fail with the reason, and others wait for a node', () => {
    const site = new TaskSite();
    site.node('n1', { site: 'hq' });
    site.submit('a');
    site.result('n1', 'a.0.1', { outcome: 'refused', exitCode: undefined, reason: 'no sort' });
    expect(site.run('a')).toMatchObject({ state: 'FAILED', parts: [{ reason: 'n1: no sort' }] });
    site.submit('b', { select: 'site=lab' });
    expect(site.run('b').state).toBe('QUEUED');
    site.node('n2', { site: 'lab' });
    expect(site.run('b')).toMatchObject({ state: 'RUNNING', parts: [{ node: 'n2' }] });
  });

  it('for a node of a cluster are leased to this cluster only', () => {
    const site = new TaskSite();
    site.cluster('garching', ['g1']);
    site.cluster('milan', ['m1', 'm2']);
    site.submit('a', { select: 'node=m2' });
    expect(site.run('a')).toMatchObject({ parts: [{ node: 'milan', attempt: 1 }] });
  });

  it.each(['site', 'cluster'])('can select a site by the label %s', (key) => {
    const site = new TaskSite();
    site.cluster('garching', ['g1']);
    site.cluster('milan', ['m1']);
    site.submit('a', { select: `${key}=milan` });
    expect(site.run('a')).toMatchObject({ parts: [{ node: 'milan' }] });
  });

  it('have succeeded when their output files are stored, which become objects', () => {
    const site = new TaskSite();
    site.cluster('garching', ['g1']);
    site.submit('a', { outputs: [{ path: 'sum', object: `sums/\${site.name}/\${node.name}` }] });
    const outputs = [{ sha256: 'ab'.repeat(32), bytes: 3 }];
    site.result('garching', 'a.0.1', { outputs, node: 'g1' });
    expect(site.run('a').state).toBe('RUNNING');
    const fetch = site.featureEffects.find((effect) => effect.type === 'fetchOutputs');
    site.step({ ...must(fetch, 'a fetch'), type: 'outputsFetched' });
    expect(site.run('a').state).toBe('SUCCEEDED');
    expect(site.core.state.part(ObjectTable).get('sums/garching/g1')).toMatchObject({
      bytes: 3,
      version: 1,
    });
  });

  it('that fail on one node of a cluster keep the output files of the others', () => {
    const site = new TaskSite();
    site.cluster('garching', ['g1', 'g2']);
    const outputs = [{ path: 'sum', object: `sums/\${node.name}` }];
    site.submit('a', { parallel: 'per-node', outputs });
    const places: TaskReport['places'] = [
      { node: 'g1', outcome: 'succeeded', outputs: [{ sha256: 'ab'.repeat(32), bytes: 3 }] },
      { node: 'g2', outcome: 'failed' },
    ];
    site.result('garching', 'a.0.1', { outcome: 'failed', places });
    const fetch = site.featureEffects.find((effect) => effect.type === 'fetchOutputs');
    site.step({ ...must(fetch, 'a fetch'), type: 'outputsFetched' });
    expect(site.run('a').state).toBe('FAILED');
    expect(
      site.core.state
        .part(ObjectTable)
        .matching('*')
        .map(({ key }) => key),
    ).toEqual(['sums/g1']);
  });

  it.each([
    'munich/box',
    'site/box',
    'bonn/box',
    'finance:payroll/box',
    'finance:payroll',
    undefined,
  ])('store no output for a site that claims the node %s', (node) => {
    const site = new TaskSite();
    site.cluster('ulm', ['box']);
    site.cluster('munich', ['box']);
    const { metadata, spec } = siteSchema.parse(manifest('north/bonn', {}));
    site.request(siteKind.applyRequest({ ...metadata, spec }));
    const outputs = [{ path: 'sum', object: `\${site.name}/sum` }];
    site.submit('a', { parallel: 'per-node', outputs });
    const result = {
      outcome: 'succeeded' as const,
      outputs: [{ sha256: 'ab'.repeat(32), bytes: 3 }],
    };
    const places = [node, 'box', 'below/box'].map((one) => ({ ...result, node: one }));
    site.result('ulm', 'a.1.1', { places });
    const fetch = site.featureEffects.find((effect) => effect.type === 'fetchOutputs');
    site.step({ ...must(fetch, 'a fetch'), type: 'outputsFetched' });
    const objects = site.core.state.part(ObjectTable);
    expect([
      objects.size,
      ...objects
        .matching('*')
        .map(({ key }) => key)
        .sort(),
    ]).toEqual([2, 'below/sum', 'ulm/sum']);
  });

  it('are stopped when they are cancelled', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('a');
    site.request({ type: 'cancelRun', id: 'a' });
    expect(site.run('a').state).toBe('CANCELLED');
    expect(site.stopped()).toEqual(['a.0.1']);
  });

  it('for each node run there, one after the other, until one fails', () => {
    const site = new TaskSite();
    for (const name of ['n1', 'n2', 'n3']) site.node(name, { site: 'hq' });
    site.node('n4');
    site.submit('a', { parallel: 'per-node', select: 'site=hq', rolling: 1 });
    expect(site.leased()).toEqual(['a.0.1']);
    site.result('n1', 'a.0.1');
    expect(site.leased()).toEqual(['a.0.1', 'a.1.1']);
    site.result('n2', 'a.1.1', { outcome: 'failed', exitCode: 2 });
    expect(site.run('a')).toMatchObject({
      state: 'FAILED',
      parts: [
        { node: 'n1', state: 'SUCCEEDED' },
        { node: 'n2', state: 'FAILED', exitCode: 2 },
        { node: 'n3', state: 'CANCELLED', reason: 'not run, because n2 failed' },
      ],
    });
  });

  it('that roll leave the rest to a cluster, which does the same with its nodes', () => {
    const site = new TaskSite();
    site.cluster('garching', ['n4', 'n5', 'n6']);
    for (const name of ['n1', 'n2', 'n3']) site.node(name);
    site.submit('a', { parallel: 'per-node', rolling: 2 });
    expect(site.leased()).toEqual(['a.0.1', 'a.1.1']);
    site.result('n1', 'a.0.1');
    site.result('n2', 'a.1.1');
    expect(site.leased()).toEqual(['a.0.1', 'a.1.1', 'a.2.1']);
    site.result('n3', 'a.2.1');
    expect(site.leased().at(-1)).toBe('a.3.1');
    expect(site.run('a').parts.at(-1)).toMatchObject({ node: 'garching', isCluster: true });
  });

  it('with several parts run them at the same time', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('a', { parallel: 3 });
    expect(site.leased()).toEqual(['a.0.1', 'a.1.1', 'a.2.1']);
    site.result('n1', 'a.1.1');
    expect(site.run('a').state).toBe('RUNNING');
  });

  it.each([
    ['fifo', ['heavy', 'light', 'urgent']],
    ['shortest', ['light', 'urgent', 'heavy']],
    ['priority', ['urgent', 'heavy', 'light']],
  ])('leave a queue with the order %s', (order, expected) => {
    const site = new TaskSite();
    const whole = { queue: 'q', resources: { cpu: 1 } };
    site.submit('heavy', { ...whole, expected: '1h' });
    site.submit('light', { ...whole, expected: '1s' });
    site.submit('urgent', { ...whole, expected: '2s', priority: 5 });
    const queue = { kind: 'Queue', name: 'q', labels: {}, spec: { order } };
    site.request({ type: 'applyResource', ...queue });
    site.node('n1');
    for (const run of expected) site.result('n1', `${run}.0.1`);
    expect(site.leased()).toEqual(expected.map((run) => `${run}.0.1`));
  });

  it('that are small pass a large one for a while, and then room is kept for it', () => {
    const site = new TaskSite();
    site.node('n1');
    site.submit('first', HALF);
    site.submit('large', { resources: { cpu: 1 } });
    site.submit('small', HALF);
    expect(site.leased()).toEqual(['first.0.1', 'small.0.1']);
    site.pass(61_000, 'n1');
    site.result('n1', 'first.0.1');
    site.submit('late', HALF);
    expect(site.leased()).toEqual(['first.0.1', 'small.0.1']);
    site.result('n1', 'small.0.1');
    expect(site.leased().at(-1)).toBe('large.0.1');
  });

  it('are the same after a restart', () => {
    const site = new TaskSite({ entriesPerSnapshot: 1 });
    site.node('n1');
    for (const id of ['a', 'b', 'c']) site.submit(id, HALF);
    site.result('n1', 'a.0.1', { outcome: 'failed', exitCode: 1 });
    const before = JSON.stringify(site.core.state);
    site.step({ type: 'snapshotRestored', snapshot: site.snapshot, index: 1 });
    expect(JSON.stringify(site.core.state)).toBe(before);
    expect(site.run('c').state).toBe('RUNNING');
  });
});

describe('the tasks of a parent', () => {
  const lease = (id: string, more: object = {}): Partial<TaskOrders> => {
    const spec = taskSpecSchema.parse({ runtime: 'process', command: ['sort'], ...more });
    return { works: [{ number: 1, ...workOf(spec) }], start: [{ id, name: 'sort', work: 1 }] };
  };

  function cluster(...nodes: readonly string[]): TaskSite {
    const site = new TaskSite();
    for (const node of nodes) site.node(node);
    site.fromParent();
    return site;
  }

  it('run on a node, and their results go up until the parent has recorded them', () => {
    const site = cluster('n1');
    site.receiveParentOrders(lease('a.0.1', { parallel: 5 }));
    expect(site.leased()).toEqual(['a.0.1.0.1']);
    site.result('n1', 'a.0.1.0.1', { output: 'x' });
    expect(site.reportedTask('a.0.1')).toMatchObject({ outcome: 'succeeded', node: 'n1' });
    site.receiveParentOrders({ recorded: ['a.0.1'] });
    expect(site.core.state.part(TaskQueue).runs.size).toBe(0);
  });

  it('are repeated by the cluster, also without the parent', () => {
    const site = cluster('n1');
    site.receiveParentOrders(lease('a.0.1', { retries: 1, retryAfter: 0 }));
    site.step({ type: 'uplinkClosed' });
    site.result('n1', 'a.0.1.0.1', { outcome: 'failed', exitCode: 1 });
    site.pass(500, 'n1');
    site.result('n1', 'a.0.1.0.2', { outcome: 'failed', exitCode: 1 });
    site.step({ type: 'uplinkOpened', session: 'again' });
    expect(site.reportedTask('a.0.1')).toMatchObject({ outcome: 'failed', failures: 2 });
  });

  it('for each node have a result from each', () => {
    const site = cluster('n1', 'n2');
    site.receiveParentOrders(lease('a.0.1', { parallel: 'per-node' }));
    site.result('n1', 'a.0.1.0.1');
    site.result('n2', 'a.0.1.1.1', {
      outcome: 'failed',
      exitCode: 4,
      reason: 'exited with code 4',
    });
    expect(site.reportedTask('a.0.1')).toMatchObject({
      outcome: 'failed',
      reason: 'exited with code 4 (on n2; 1 of 2 did not succeed)',
      places: [{ node: 'n1' }, { node: 'n2', exitCode: 4 }],
    });
  });

  it('go back to it if no node can run them, or not soon', () => {
    const site = cluster('n1');
    site.receiveParentOrders(lease('a.0.1', { select: 'gpu' }));
    expect(site.reportedTask('a.0.1')).toMatchObject({ outcome: 'refused' });
    site.submit('own', { resources: { cpu: 1 } });
    site.receiveParentOrders(lease('b.0.1'));
    site.pass(9_000, 'n1');
    expect(site.reportedTask('b.0.1')).toBeUndefined();
    site.pass(2_000, 'n1');
    expect(site.reportedTask('b.0.1')).toMatchObject({ outcome: 'returned' });
  });
});
