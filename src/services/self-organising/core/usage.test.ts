/** How a node measures and reports the use of a self-organising service. */
import { describe, expect, it, test } from 'vitest';
import type { AgentEffect } from '../../../core/agent/contract.ts';
import { assignment, TestNode } from '../../../core/agent/testing.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type {
  InstanceUsage,
  ResourceUse,
  UserConnections,
} from '../../../core/model/spec/self-organising.ts';

const ID = 'web-1';
const QUIET: ResourceUse = { cpu: 20, memory: 30, disk: 40 };
const NONE: UserConnections = { connected: [], roundTrips: [] };

/** Users with an open connection, and the latest round trip of each. */
function connected(latencies: Readonly<Record<string, number>>): UserConnections {
  return { ...closed(latencies), connected: Object.keys(latencies) };
}

/** Users whose connections have closed since the last measurement. */
function closed(latencies: Readonly<Record<string, number>>): UserConnections {
  const roundTrips = Object.entries(latencies).map(([address, latencyMs]) => ({
    address,
    latencyMs,
  }));
  return { connected: [], roundTrips };
}

function service(selfOrganising: object, more: object = {}) {
  return assignment(ID, {
    ports: [{ hostPort: 8080 }],
    selfOrganising: { max: 3, ...selfOrganising },
    ...more,
  });
}

/** A node on which an instance runs since before tendril started. */
class UsedNode {
  readonly node: TestNode;

  constructor(selfOrganising: object, more: object = {}) {
    const assignments = [service(selfOrganising, more)];
    const saved = { epoch: 'e', version: 1, assignments, refused: [], leaving: [] };
    this.node = new TestNode(saved, [
      { id: ID, runtime: 'process', running: true, exitCode: null, endpoints: [] },
    ]);
    this.node.connect();
    this.node.want(assignments);
  }

  get report() {
    return this.node.core.reports.get(ID);
  }

  get usage(): InstanceUsage | undefined {
    return this.report?.usage;
  }

  /** Each second, the driver measures these users and answers all health checks. */
  measure(
    seconds: number,
    users: UserConnections | Result<UserConnections, string>,
    resources = QUIET,
  ): this {
    const measured = 'ok' in users ? users : ok(users);
    for (let second = 0; second < seconds; second++) {
      let isMeasured = false;
      for (let next = this.node.effects.shift(); next; next = this.node.effects.shift()) {
        if (next.type === 'checkHealth') this.#answer(next);
        if (next.type !== 'measureUsage') continue;
        isMeasured = true;
        this.node.step({ type: 'usageMeasured', resources, users: new Map([[ID, measured]]) });
      }
      expect(isMeasured).toBe(true);
      this.node.pass(1_000);
    }
    return this;
  }

  #answer({ request }: Extract<AgentEffect, { type: 'checkHealth' }>): void {
    this.node.step({ type: 'healthChecked', id: ID, request, outcome: 'passed', problem: '' });
  }
}

describe('a node reports the networks', () => {
  const near = { '10.0.0.1': 10, '10.0.0.2': 50, '10.0.1.1': 5 };
  const [slow, fast] = [
    { network: '10.0.0.0/24', users: 2, latencyMs: 30 },
    { network: '10.0.1.0/24', users: 1, latencyMs: 5 },
  ];
  const overloaded = { ...QUIET, memory: 95 };
  test.each([
    ['none below the limit', { latency: '30ms' }, near, QUIET, []],
    ['those above the limit', { latency: '29ms' }, near, QUIET, [{ ...slow, isSlow: true }]],
    ['none without a limit', {}, near, QUIET, []],
    ['all if distances are measured', { distance: 'measured' }, near, QUIET, [slow, fast]],
    ['all if the machine is overloaded', {}, near, overloaded, [slow, fast]],
    ['none of what is not an address', { latency: '1ms' }, { 'a.b': 9 }, QUIET, []],
  ])('%s', (_, rules, latencies, resources, users) => {
    const node = new UsedNode(rules).measure(3, connected(latencies), resources);
    expect(node.usage?.users).toEqual(users);
  });

  it('of at most 64, the slow ones first, then those with the most users', () => {
    const latencies: Record<string, number> = { '10.1.0.1': 90 };
    for (let network = 0; network < 70; network++)
      for (let user = 0; user <= network; user++) latencies[`10.0.${network}.${user}`] = 5;
    const rules = { latency: '20ms', distance: 'measured' };
    const users = new UsedNode(rules).measure(3, connected(latencies)).usage?.users ?? [];
    expect(users).toHaveLength(64);
    expect(users.slice(0, 3).map(({ network }) => network)).toEqual([
      '10.1.0.0/24',
      '10.0.69.0/24',
      '10.0.68.0/24',
    ]);
  });
});

describe('the latency of a user', () => {
  const latencyOf = (node: UsedNode) => node.usage?.users[0]?.latencyMs;
  const rules = { distance: 'measured' };

  it('is the median of the last 10 s', () => {
    const node = new UsedNode(rules);
    for (const latencyMs of [10, 900, 12]) node.measure(1, connected({ '10.0.0.1': latencyMs }));
    expect(latencyOf(node)).toBe(12);
    node.measure(4, connected({ '10.0.0.1': 100 }));
    expect(latencyOf(node)).toBe(100);
  });

  it('counts after three round trips, or when the connection has closed', () => {
    const node = new UsedNode(rules).measure(2, connected({ '10.0.0.1': 10 }));
    expect(latencyOf(node)).toBeUndefined();
    node.measure(1, NONE);
    expect(latencyOf(node)).toBe(10);
    expect(latencyOf(new UsedNode(rules).measure(1, closed({ '10.0.0.1': 7 })))).toBe(7);
  });

  it('counts for 10 s after the last round trip', () => {
    const node = new UsedNode(rules).measure(3, connected({ '10.0.0.1': 10 }));
    const quiet = { connected: ['10.0.0.1'], roundTrips: [] };
    expect(latencyOf(node.measure(9, quiet))).toBe(10);
    expect(latencyOf(node.measure(1, quiet))).toBeUndefined();
  });
});

describe('a user who has been fast for 10 s, with a limit of 50 ms,', () => {
  const fastNode = () =>
    new UsedNode({ latency: '50ms' }).measure(10, connected({ '10.0.0.1': 2 }));

  test.each([
    ['is slow after three samples far above it', [200, 200, 200], 3],
    ['is slow after three samples that rise', [55, 70, 85], 3],
    ['is slow by the median if it is just above it', Array(6).fill(60), 6],
    ['is not slow after two samples', [200, 200, 2, 200, 200], 0],
    ['is not slow while the kernel smooths one outlier away', [200, 175, 153, 134], 0],
  ])('%s', (_, samples, count) => {
    const node = fastNode();
    const isSlow = (ms: number) => node.measure(1, connected({ '10.0.0.1': ms })).usage?.users[0];
    expect(samples.findIndex(isSlow) + 1).toBe(count);
  });

  test('is not slow after one measurement of three connections', () => {
    const one = connected({ '10.0.0.1': 200 });
    const roundTrips = Array(3).fill(one.roundTrips).flat();
    expect(fastNode().measure(1, { ...one, roundTrips }).usage?.users).toEqual([]);
  });

  test('is measured more often only until it counts as slow', () => {
    const { node } = fastNode();
    const users = new Map([[ID, ok(connected({ '10.0.0.1': 200 }))]]);
    const timesMs: number[] = [];
    for (let passedMs = 0; passedMs <= 3_000; passedMs += 100) {
      if (node.effects.splice(0).some(({ type }) => type === 'measureUsage')) {
        timesMs.push(passedMs);
        node.step({ type: 'usageMeasured', resources: QUIET, users });
      }
      node.pass(100);
    }
    expect(timesMs).toEqual([0, 400, 800, 1_800, 2_800]);
  });
});

describe('a report stays the same object, so that nothing is sent,', () => {
  it.each([
    ['while a latency changes by less than a quarter', { '10.0.0.1': 50 }, { '10.0.0.1': 60 }],
    ['while a latency changes by less than 1 ms', { '10.0.0.1': 0.1 }, { '10.0.0.1': 1 }],
    ['while users stay above nine tenths of the limit', { '10.0.0.1': 21 }, { '10.0.0.1': 19 }],
  ])('%s', (_, before, after) => {
    const node = new UsedNode({ latency: '20ms', distance: 'measured' });
    const { report } = node.measure(3, connected(before));
    expect(report?.usage?.users).toHaveLength(1);
    expect(node.measure(20, connected(after)).report).toBe(report);
  });

  it('while the use of the machine changes by less than ten percent', () => {
    const node = new UsedNode({}).measure(3, NONE, { cpu: 48, memory: 30, disk: 40 });
    const { report } = node;
    expect(report?.usage?.resources).toEqual({ cpu: 50, memory: 30, disk: 40 });
    expect(node.measure(20, NONE, { cpu: 59, memory: 21, disk: 40 }).report).toBe(report);
    node.measure(20, NONE, { cpu: 60, memory: 21, disk: 40, gpu: 3 });
    expect(node.usage?.resources).toEqual({ cpu: 60, memory: 30, disk: 40, gpu: 0 });
  });
});

test('a machine is overloaded above a limit, and until it is ten percent below', () => {
  const node = new UsedNode({});
  const overloadAt = (seconds: number, cpu: number) =>
    node.measure(seconds, NONE, { ...QUIET, cpu }).usage?.overload;
  expect(overloadAt(2, 100)).toBeUndefined(); // it may be the start of a program
  expect(overloadAt(1, 100)).toBe('cpu');
  expect(overloadAt(20, 76)).toBe('cpu');
  expect(overloadAt(20, 75)).toBeUndefined();
  expect(overloadAt(20, 85)).toBeUndefined();
});

describe('an instance is idle', () => {
  const rules = { idleAfter: '5s' };
  const isIdle = (node: UsedNode) => node.usage?.isIdle ?? false;

  it('after the time without a connection', () => {
    const node = new UsedNode(rules).measure(5, NONE);
    expect(isIdle(node)).toBe(false);
    expect(isIdle(node.measure(1, NONE))).toBe(true);
    expect(isIdle(node.measure(1, closed({ '10.0.0.1': 1 })))).toBe(false);
    expect(isIdle(node.measure(4, NONE))).toBe(false);
    expect(isIdle(node.measure(1, NONE))).toBe(true);
    const quiet = { connected: ['10.0.0.1'], roundTrips: [] };
    expect(isIdle(node.measure(20, quiet))).toBe(false);
  });

  it('only if its users can be measured, and the report says why not', () => {
    const node = new UsedNode(rules).measure(4, NONE).measure(1, refused('not allowed'));
    expect(node.report?.reason).toBe('users are not measured: not allowed');
    expect(isIdle(node.measure(20, refused('not allowed')))).toBe(false);
    expect(isIdle(node.measure(5, NONE))).toBe(false);
    expect(node.report?.reason).toBe('');
    expect(isIdle(node.measure(1, NONE))).toBe(true);
  });

  it('not because the clock was set', () => {
    const node = new UsedNode({ idleAfter: '1m' }).measure(2, NONE);
    node.node.nowMs += 3_600_000;
    expect(isIdle(node.measure(2, NONE))).toBe(false);
    node.node.nowMs -= 7_200_000;
    expect(isIdle(node.measure(2, NONE))).toBe(false);
  });

  it('although health checks connect to it, but not while a user does', () => {
    const check = { http: {}, interval: '1s' };
    const health = { health: { liveness: check, readiness: check } };
    const checks = [1, 2].map(() => ({ address: '127.0.0.1', latencyMs: 0.1 }));
    const checked = { connected: [], roundTrips: checks };
    expect(isIdle(new UsedNode(rules, health).measure(10, checked))).toBe(true);
    const measured = new UsedNode({ distance: 'measured' }, health);
    expect(measured.measure(2, NONE).measure(10, checked).usage?.users).toEqual([]);
    const users = closed({ '10.0.0.1': 0.1 }).roundTrips;
    const used = { connected: [], roundTrips: [...users, ...checks] };
    expect(isIdle(new UsedNode(rules, health).measure(10, used))).toBe(false);
    expect(measured.measure(20, used).usage?.users).toMatchObject([{ network: '10.0.0.0/24' }]);
    const quiet = { connected: ['127.0.0.1'], roundTrips: checks };
    expect(isIdle(new UsedNode(rules, health).measure(10, quiet))).toBe(false);
  });
});

test('the usage is reported only while the instance is ready', () => {
  const node = new UsedNode({}).measure(1, NONE);
  expect(node.usage).toEqual({ users: [], resources: QUIET });
  node.node.step({ type: 'instanceExited', id: ID, exitCode: 1, reason: 'exited with code 1' });
  expect(node.usage).toBeUndefined();
});

test('a service that organises itself no more has no usage', () => {
  const node = new UsedNode({}).measure(1, NONE);
  node.node.want([assignment(ID, { ports: [{ hostPort: 8080 }] })]);
  expect(node.measure(1, NONE).usage).toBeUndefined();
  // The driver can release the probe.
  expect(node.node.effectsOf('measureUsage')).toEqual([{ type: 'measureUsage', assignments: [] }]);
  const users = new Map();
  node.node.step({ type: 'usageMeasured', resources: QUIET, users });
  node.node.clearEffects();
  node.node.pass(60_000);
  expect(node.node.effectsOf('measureUsage')).toEqual([]);
});

describe('a withdrawn instance', () => {
  const quiet = { connected: ['10.0.0.1'], roundTrips: [] };
  const isEnding = ({ report }: UsedNode) => report?.state === 'STOPPING';

  function withdrawn(users: UserConnections, more: object): UsedNode {
    const node = new UsedNode({}, { stopGrace: '3s' }).measure(1, users);
    node.node.want([], [ID], { withdrawn: [ID], ...more });
    return node;
  }

  it('ends after 5 s without users', () => {
    const node = withdrawn(NONE, {});
    expect(isEnding(node.measure(4, NONE))).toBe(false);
    expect(isEnding(node.measure(1, NONE))).toBe(true);
  });

  it('gives its users the time of stopGrace to finish', () => {
    expect(isEnding(withdrawn(quiet, {}).measure(7, quiet))).toBe(false);
    expect(isEnding(withdrawn(quiet, {}).measure(8, quiet))).toBe(true);
    expect(isEnding(withdrawn(quiet, {}).measure(6, quiet).measure(1, NONE))).toBe(true);
  });

  it('waits for its last user if it ends for lack of users', () => {
    const node = withdrawn(NONE, { unused: [ID] })
      .measure(2, NONE)
      .measure(100, quiet);
    expect(isEnding(node)).toBe(false);
    expect(isEnding(node.measure(2, NONE))).toBe(true);
  });

  it('waits for its last user also after a restart of tendril', () => {
    const { saved } = withdrawn(quiet, { unused: [ID] }).node;
    const found = { id: ID, runtime: 'process', running: true, exitCode: null, endpoints: [] };
    const node = new TestNode(saved, [{ ...found, runtime: 'process' }]);
    node.pass(60_000);
    expect(node.stateOf(ID)).toBe('RUNNING');
    const users = new Map([[ID, ok(NONE)]]);
    node.step({ type: 'usageMeasured', resources: QUIET, users });
    expect(node.stateOf(ID)).toBe('STOPPING');
  });

  it('ends at once if its parent removes it without a delay', () => {
    const node = withdrawn(quiet, { unused: [ID] }).measure(10, quiet);
    node.node.want([], [ID]);
    expect(isEnding(node)).toBe(true);
  });
});
