import { describe, expect, it } from 'vitest';
import { OTHER_TENANT, type Tenant } from '../../../core/access/tenants.ts';
import type { VolumeHold } from '../../../data/core/holds.ts';
import { type NodeTaskEffect, type NodeTaskInput, NodeTasks } from './node-tasks.ts';
import { taskSpecSchema, workOf } from './task.ts';
import type { TaskOrders } from './task-messages.ts';

const MEMORY = 2 ** 30;
const DONE = { exitCode: 0, reason: 'exited with code 0', output: 'done\n' };

/** A node with one core that runs tasks of half a core. */
class Node {
  nowMs = 0;
  readonly did: string[] = [];
  freeCpu = 1_000;
  instances: Tenant[] | null = null;
  holds: VolumeHold[] = [];
  isRebooting = false;
  readonly core = new NodeTasks({
    free: () => ({ cpuMilli: this.freeCpu, memoryBytes: MEMORY, diskBytes: 0 }),
    instanceTenants: () => this.instances,
    holds: () => this.holds,
    isRebooting: () => this.isRebooting,
    outputsKept: 2,
  });

  take(input: NodeTaskInput): void {
    for (const effect of this.core.step(this.nowMs, input)) this.did.push(nameOf(effect));
  }

  lease(...ids: readonly string[]): void {
    this.order({ start: ids.map((id) => ({ id, name: 'sort', work: 1 })) });
  }

  order(orders: Partial<TaskOrders>): void {
    const program = { runtime: 'process', command: ['sort'], resources: { cpu: 0.5 } } as const;
    const work = workOf(taskSpecSchema.parse({ ...program, timeout: 5_000 }));
    const works = [{ number: 1, ...work }];
    this.take({
      type: 'ordersReceived',
      orders: { works, start: [], stop: [], recorded: [], ...orders },
    });
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.take({ type: 'timePassed' });
  }

  outcomes(): Record<string, string | undefined> {
    return Object.fromEntries([...this.core.reports].map(([id, { outcome }]) => [id, outcome]));
  }
}

function nameOf(effect: NodeTaskEffect): string {
  return `${effect.type} ${effect.type === 'startTask' ? effect.assignment.id : effect.id}`;
}

describe('the tasks of a node', () => {
  it('starts as many as fit, and the next one when one has ended', () => {
    const node = new Node();
    node.lease('a.0.1', 'b.0.1', 'c.0.1');
    expect(node.did).toEqual(['startTask a.0.1', 'startTask b.0.1']);
    node.take({ type: 'started', id: 'a.0.1' });
    node.take({ type: 'ended', id: 'a.0.1', exit: DONE });
    expect(node.did).toContain('startTask c.0.1');
    expect(node.outcomes()).toEqual({ 'a.0.1': 'succeeded' });
  });

  it('reports a result until it is recorded, and runs an attempt once', () => {
    const node = new Node();
    node.lease('a.0.1');
    node.lease('a.0.1');
    node.take({ type: 'ended', id: 'a.0.1', exit: DONE });
    node.lease('a.0.1');
    expect(node.did).toEqual(['startTask a.0.1']);
    expect(node.core.reports.get('a.0.1')).toMatchObject({ exitCode: 0, output: 'done\n' });
    node.order({ recorded: ['a.0.1'] });
    expect(node.core.reports.size).toBe(0);
  });

  it('interrupts its tasks for a reboot, even if they exit with 0, and starts no others', () => {
    const node = new Node();
    node.lease('a.0.1');
    node.take({ type: 'started', id: 'a.0.1' });
    node.isRebooting = true;
    node.lease('b.0.1');
    node.take({ type: 'ended', id: 'a.0.1', exit: DONE });
    expect(node.did).toEqual(['startTask a.0.1', 'stopTask a.0.1']);
    expect(node.outcomes()).toEqual({ 'a.0.1': 'interrupted' });
  });

  it('returns what does not start soon', () => {
    const node = new Node();
    node.freeCpu = 0;
    node.lease('a.0.1');
    expect(node.core.nextWakeMs()).toBe(2_000);
    node.pass(2_000);
    expect(node.outcomes()).toEqual({ 'a.0.1': 'returned' });
    node.freeCpu = 1_000;
    node.pass(1);
    expect(node.did).toEqual([]);
  });

  it('ends what takes too long, and what the parent does not want', () => {
    const node = new Node();
    node.lease('a.0.1', 'b.0.1');
    node.take({ type: 'started', id: 'a.0.1' });
    node.pass(5_000);
    expect(node.did.slice(2)).toEqual(['stopTask a.0.1']); // b is still starting
    node.order({ stop: ['b.0.1'] });
    node.take({ type: 'started', id: 'b.0.1' });
    expect(node.did.slice(3)).toEqual(['stopTask b.0.1']);
    const stopped = { exitCode: null, reason: 'stopped', output: '' };
    node.take({ type: 'ended', id: 'a.0.1', exit: stopped });
    node.take({ type: 'ended', id: 'b.0.1', exit: stopped });
    expect(node.outcomes()).toEqual({ 'a.0.1': 'timedOut' });
  });

  it('does not time out while the output files of an ended program are stored', () => {
    const node = new Node();
    node.lease('a.0.1');
    node.take({ type: 'started', id: 'a.0.1' });
    node.take({ type: 'exited', id: 'a.0.1' });
    node.pass(6_000);
    node.take({ type: 'ended', id: 'a.0.1', exit: DONE });
    expect(node.outcomes()).toEqual({ 'a.0.1': 'succeeded' });
  });

  it('reserves room for a moment longer than it needs it', () => {
    const node = new Node();
    node.lease('a.0.1');
    expect(node.core.room.cpuMilli).toBe(500);
    node.take({ type: 'ended', id: 'a.0.1', exit: DONE });
    expect(node.core.room.cpuMilli).toBe(500);
    node.pass(1_000);
    node.pass(1_000);
    expect(node.core.room.cpuMilli).toBe(0);
  });

  it('finds its tasks after a restart', () => {
    const node = new Node();
    const need = { cpuMilli: 500, memoryBytes: 0, diskBytes: 0 };
    const note = { need, graceMs: 1, startedMs: -1_000, timeoutMs: 3_000, successExitCodes: [0] };
    const found = { runtime: 'process', note, reason: '', output: '' } as const;
    node.take({
      type: 'restored',
      found: [
        { ...found, id: 'a.0.1', isRunning: true, exitCode: null },
        { ...found, id: 'b.0.1', isRunning: false, exitCode: 2 },
        { ...found, id: 'c.0.1', isRunning: false, exitCode: null },
      ],
    });
    expect(node.outcomes()).toEqual({
      'a.0.1': undefined,
      'b.0.1': 'failed',
      'c.0.1': 'interrupted',
    });
    node.pass(2_000);
    expect(node.did).toEqual(['stopTask a.0.1']);
  });

  it('removes the files of recorded tasks when the disk is full', () => {
    const node = new Node();
    node.lease('a.0.1', 'b.0.1');
    for (const id of ['a.0.1', 'b.0.1']) node.take({ type: 'ended', id, exit: DONE });
    node.order({ recorded: ['a.0.1'] });
    node.take({ type: 'diskFull' });
    expect(node.did.slice(2)).toEqual(['removeTask a.0.1']);
  });

  it('fails a task that is stopped for its disk use, and removes its files once recorded', () => {
    const node = new Node();
    node.lease('a.0.1', 'b.0.1');
    for (const id of ['a.0.1', 'b.0.1']) node.take({ type: 'started', id });
    const [stops, warnings] = [new Map([['a.0.1', 'too large']]), new Map([['b.0.1', 'large']])];
    node.take({ type: 'diskChecked', verdict: { stops, warnings } });
    node.take({ type: 'ended', id: 'a.0.1', exit: { ...DONE, exitCode: null, reason: 'stopped' } });
    node.take({ type: 'ended', id: 'b.0.1', exit: DONE });
    expect([...node.core.reports.values()]).toMatchObject([
      { outcome: 'failed', reason: 'too large' },
      { outcome: 'succeeded', reason: 'exited with code 0; large' },
    ]);
    node.order({ recorded: ['a.0.1', 'b.0.1'] });
    expect(node.did.slice(2)).toEqual(['stopTask a.0.1', 'removeTask a.0.1']);
  });

  it('keeps the output of the last tasks', () => {
    const node = new Node();
    for (const id of ['a.0.1', 'b.0.1', 'c.0.1']) {
      node.lease(id);
      node.take({ type: 'ended', id, exit: DONE });
    }
    expect(node.did).toContain('removeTask a.0.1');
    expect(node.core.outputOf('a.0.1')).toBeUndefined();
    expect(node.core.outputOf('b.0.1')).toEqual({ id: 'b.0.1', runtime: 'process' });
  });
});

describe('host-access/single-tenant-node: a node that cannot isolate processes', () => {
  it('runs the tasks of two namespaces one after the other', () => {
    const node = new Node();
    node.instances = [];
    node.lease('shop_a.0.1', 'lab_b.0.1');
    expect(node.did).toEqual(['startTask shop_a.0.1']);
    expect(node.core.tenants).toEqual([
      { scope: { namespace: 'shop', level: 0 }, runtime: 'process' },
    ]);
    node.take({ type: 'ended', id: 'shop_a.0.1', exit: DONE });
    expect(node.did.at(-1)).toBe('startTask lab_b.0.1');
  });

  it('refuses a task beside an instance of another namespace', () => {
    const node = new Node();
    node.instances = [{ scope: { namespace: 'shop', level: 0 }, runtime: 'container' }];
    node.lease('lab_b.0.1', 'shop_a.0.1.0.1', 'shop_c.0.1');
    expect(node.did).toEqual(['startTask shop_c.0.1']);
    expect(node.core.reports.get('lab_b.0.1')).toMatchObject({
      outcome: 'refused',
      reason: OTHER_TENANT,
    });
  });
});

describe('volumes/hold-keeps-writers-out', () => {
  const hold = { application: 'db.1', volumes: ['db.1/data'], hostFolders: ['/srv'], reason: '' };
  const volume = { owner: 'db', name: 'data', path: '/data' };

  it.each([
    ['freeze', 'a.0.1.0.1', { volumes: [volume] }, true],
    ['freeze', 'a.0.1.0.1', { mounts: [{ source: '/srv/db', target: '/data' }] }, true],
    ['freeze', 'a.0.1.0.1', { volumes: [{ ...volume, readOnly: true }] }, false],
    ['stop', 'a.0.1.0.1', { volumes: [{ ...volume, readOnly: true }] }, true],
    ['stop', 'other_a.0.1.0.1', { volumes: [volume] }, false],
    ['stop', 'a.0.1', { volumes: [volume] }, false],
  ] as const)('under a %s, %s with %j waits: %s', (mode, id, fields, waits) => {
    const node = new Node();
    const work = workOf(taskSpecSchema.parse({ runtime: 'container', image: 'a', ...fields }));
    node.holds = [{ ...hold, mode }];
    node.order({ works: [{ number: 1, ...work }], start: [{ id, name: 'a', work: 1 }] });
    expect(node.did).toHaveLength(waits ? 0 : 1);
    node.holds = [];
    node.pass(1);
    expect(node.did).toEqual([`startTask ${id}`]);
  });
});

it('artifacts/expired-bytes-go: removes a recorded task once its input has expired', () => {
  const node = new Node();
  const { program, rules } = workOf(taskSpecSchema.parse({ runtime: 'process', command: ['x'] }));
  const input = { name: 'in', path: 'i', sha256: 'ab'.repeat(32), bytes: 1, folder: false };
  const blobs = [{ ...input, expiresInMs: 900 }];
  const start = ['a', 'b'].map((id) => ({ id, name: id, work: 1 }));
  node.order({ works: [{ number: 1, program: { ...program, blobs }, rules }], start });
  for (const id of ['a', 'b']) node.take({ type: 'ended', id, exit: DONE });
  node.order({ recorded: ['a'] });
  expect([node.core.nextWakeMs(), node.did]).toEqual([900, ['startTask a', 'startTask b']]);
  node.pass(900);
  expect(node.did.slice(2)).toEqual(['removeTask a']);
  expect(node.core.nextWakeMs()).toBeGreaterThan(900);
  node.order({ recorded: ['b'] });
  expect(node.did.slice(3)).toEqual(['removeTask b']);
});
