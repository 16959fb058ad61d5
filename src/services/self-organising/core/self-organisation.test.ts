/** Self-organising services (the `self-organising/` invariants). */
import { describe, expect, test } from 'vitest';
import { gridOf } from '../../../core/capacity/grid.ts';
import { mergeSummaries } from '../../../core/capacity/summaries.ts';
import type { DesiredMessage } from '../../../core/model/messages/messages.ts';
import type { UsersOfNetwork } from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';
import { encodeCommand } from '../../../core/orchestrator/state/commands.ts';
import { summary, TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { MUNICH, organised, running } from '../../../core/orchestrator/testing/users.ts';

const GARCHING = { latitude: 48.249, longitude: 11.651 };
const POTSDAM = { latitude: 52.391, longitude: 13.064 };
const IN_MUNICH = '10.1.0.0/24';
const IN_POTSDAM = '10.2.0.0/24';

const POSITIONS: Readonly<Record<string, Position>> = {
  [IN_MUNICH]: MUNICH,
  [IN_POTSDAM]: POTSDAM,
};

const MUNICH_SITE = { position: MUNICH, address: 'munich.example.org', port: 8080 };
const POTSDAM_SITE = { position: POTSDAM, address: 'potsdam.example.org', port: 8080 };
/** From the parent, without a change of the desired state. */
const NOTHING_NEW: DesiredMessage = {
  type: 'desired',
  session: 'up',
  epoch: 'p',
  from: 1,
  to: 1,
  more: false,
  set: [],
  unset: [],
  heartbeatMs: 1_000,
};

function site(): TestOrchestrator {
  return new TestOrchestrator({ positionOf: (network) => POSITIONS[network] ?? null });
}

const slow = (network: string, latencyMs = 50): UsersOfNetwork => ({
  network,
  users: 1,
  latencyMs,
  isSlow: true,
});

function namesOf(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`);
}

function movesIn({ core }: TestOrchestrator): string[] {
  const [service] = core.state.services.values();
  return (service?.moves ?? []).map(({ from, network, to }) => `${network}: ${from} -> ${to}`);
}

describe('slow users', () => {
  test('get a nearer instance', () => {
    const edge = site();
    edge.node('potsdam', {}, POTSDAM);
    edge.node('garching', {}, GARCHING);
    edge.request(organised({ replicas: 2 }));
    const [far = ''] = edge.on('potsdam');
    const [near = ''] = edge.on('garching');
    edge.report('garching', [running(near)]);
    edge.report('potsdam', [running(far, { users: [slow(IN_MUNICH)] })]);
    expect(movesIn(edge)).toEqual([`${IN_MUNICH}: ${far} -> ${near}`]);
    expect(edge.core.state.instances.size).toBe(2);
  });

  test('get a new instance near them if there is none, and then move there', () => {
    const edge = site();
    edge.node('potsdam', {}, POTSDAM);
    edge.request(organised());
    edge.report('potsdam', [running('web-1')]);
    edge.node('munich', {}, MUNICH);
    edge.node('potsdam-2', {}, POTSDAM);
    edge.report('potsdam', [running('web-1', { users: [slow(IN_MUNICH)] })]);
    const [added = ''] = edge.on('munich');
    expect(added).not.toBe('');
    expect(movesIn(edge)).toEqual([]);
    edge.report('munich', [running(added)]);
    expect(movesIn(edge)).toEqual([`${IN_MUNICH}: web-1 -> ${added}`]);
    expect(edge.core.state.services.get('web')?.replicas).toBe(2);
    expect(edge.core.state.decisions.list(1)[0]?.cause).toBe('latency');
  });

  test.each([
    ['then there are pauses', 0],
    ['then there are pauses, also if the clock is set back', 86_400_000],
  ])('that no place serves better get one new instance, %s', (_, setBackMs) => {
    const edge = site();
    const nodes = ['a', 'b', 'c', 'd'];
    for (const node of nodes) edge.node(node, {}, MUNICH);
    edge.request(organised({}, { max: 4 }));
    const serve = (ms: number) => {
      for (let passed = 0; passed < ms; passed += 5_000) {
        for (const node of nodes)
          edge.report(
            node,
            edge.on(node).map((id) => running(id, { users: [slow(IN_MUNICH)] })),
          );
        edge.pass(5_000, ...nodes);
      }
    };
    serve(60_000);
    expect(edge.core.state.instances.size).toBe(2);
    edge.nowMs -= setBackMs;
    serve(240_000);
    expect(edge.core.state.instances.size).toBe(3);
  });

  test('stay if light alone would take longer', () => {
    const edge = site();
    edge.node('munich', {}, MUNICH);
    edge.node('sydney', {}, { latitude: -33.87, longitude: 151.2 });
    edge.request(organised({ placement: { near: MUNICH, policy: 'nearest' } }));
    edge.report('munich', [running('web-1', { users: [slow(IN_MUNICH)] })]);
    edge.pass(10_000, 'munich', 'sydney');
    expect(edge.core.state.instances.size).toBe(1);
  });
});

test('an overloaded instance gets another beside it, which takes over users group by group', () => {
  const edge = site();
  for (const [name, position] of [
    ['munich', MUNICH],
    ['garching', GARCHING],
    ['potsdam', POTSDAM],
  ] as const)
    edge.node(name, {}, position);
  edge.request(organised({ placement: { near: MUNICH, policy: 'nearest' } }));
  const users = [IN_MUNICH, IN_POTSDAM].map((network) => ({ network, users: 3, latencyMs: 5 }));
  const overloaded = running('web-1', { users, overload: 'cpu' });
  edge.report('munich', [overloaded]);
  const [added = ''] = edge.on('garching');
  edge.report('garching', [running(added)]);
  expect(movesIn(edge)).toHaveLength(1);
  edge.pass(20_000, 'munich', 'garching', 'potsdam');
  expect(movesIn(edge)).toHaveLength(2);
  expect(edge.core.state.instances.size).toBe(2);
});

describe('an idle instance', () => {
  test.each([
    ['min has grown', organised({ replicas: 2 }, { min: 2 })],
    ['the service has a fixed number', organised({ replicas: 2, selfOrganising: undefined })],
  ])('stays if %s since the decision (self-organising/at-least-min)', (_, request) => {
    const edge = site();
    for (const node of ['a', 'b']) edge.node(node, {}, MUNICH);
    edge.request(organised({ replicas: 2 }));
    edge.request(request);
    const decisions = [{ do: 'stop', instance: 'web-1', leaving: 'idle' }] as const;
    edge.step({
      type: 'entryCommitted',
      index: edge.entries.length + 1,
      data: encodeCommand({ atMs: edge.nowMs, command: { type: 'decide', decisions } }),
      proposal: undefined,
    });
    expect(edge.core.state.instances.get('web-1')?.leaving).toBeNull();
    expect(edge.core.state.services.get('web')?.replicas).toBe(2);
  });

  test('ends, and no other; and min instances stay (self-organising/at-least-min)', () => {
    const edge = site();
    for (const node of ['a', 'b', 'c']) edge.node(node, {}, MUNICH);
    edge.request(organised({ replicas: 3 }, { min: 1 }));
    const report = (node: string, isIdle?: true) =>
      edge.report(
        node,
        edge.on(node).map((id) => running(id, isIdle ? { isIdle } : {})),
      );
    for (const node of ['a', 'b', 'c']) report(node);
    report('b', true);
    expect([edge.on('a'), edge.on('b'), edge.on('c')].map((ids) => ids.length)).toEqual([1, 0, 1]);
    edge.report('b', [], ['web-1', 'web-2', 'web-3']);
    report('a', true);
    edge.report('a', [], ['web-1', 'web-2', 'web-3']);
    report('c', true);
    edge.pass(5_000, 'a', 'b', 'c');
    expect(edge.on('c')).toHaveLength(1);
    expect(edge.core.state.services.get('web')?.replicas).toBe(1);
  });

  test('ends also if it is the last one and min is 0; applying again starts none', () => {
    const edge = site();
    edge.node('a', {}, MUNICH);
    edge.request(organised({}, { min: 0 }));
    edge.report('a', [running('web-1')]);
    edge.report('a', [running('web-1', { isIdle: true })]);
    edge.report('a', [], ['web-1']);
    expect(edge.core.state.instances.size).toBe(0);
    expect(edge.request(organised({}, { min: 0 }))).toMatchObject({
      value: { effect: 'unchanged' },
    });
    expect(edge.core.state.instances.size).toBe(0);
  });
});

test('clusters share max, and may use no more than their share (self-organising/at-most-max)', () => {
  const edge = site();
  edge.cluster('bavaria', namesOf('m', 9), MUNICH);
  edge.cluster('brandenburg', namesOf('p', 9), POTSDAM);
  edge.request(organised({ replicas: 2 }, { max: 10 }));
  const shares = () =>
    ['bavaria', 'brandenburg'].map((name) => {
      const [assignment] = edge.told.get(name)?.values() ?? [];
      return assignment?.allowedCopies;
    });
  edge.pass(1_000, 'bavaria', 'brandenburg');
  expect(shares().sort()).toEqual([3, 5]);
});

test('a cluster reports the users that it cannot serve better, and uses the grid of its siblings', () => {
  const cluster = site();
  cluster.node('potsdam', {}, POTSDAM);
  const request = organised();
  if (request.type !== 'applyService') throw new Error('no service');
  cluster.fromParent({ id: 'web-1', service: 'web', spec: request.spec });
  const [id = ''] = cluster.on('potsdam');
  cluster.report('potsdam', [running(id, { users: [slow(IN_MUNICH)] })]);
  expect(cluster.reportToParent('web-1')?.usage).toMatchObject({
    users: [{ network: IN_MUNICH }],
    copies: 1,
    grid: { cells: [{ instances: 1 }] },
  });
});

test('a cluster reports a network once, also if two of its copies cannot serve it better', () => {
  const cluster = site();
  for (const node of ['a', 'b']) cluster.node(node, {}, POTSDAM);
  const request = organised();
  if (request.type !== 'applyService') throw new Error('no service');
  const rules = { ...request.spec.selfOrganising, min: 2, max: 2, idleAfter: 600_000 };
  const assignment = { id: 'web-1', service: 'web', spec: request.spec };
  cluster.fromParent(assignment);
  cluster.fromParent({ ...assignment, spec: { ...request.spec, selfOrganising: rules } });
  for (const node of ['a', 'b'])
    cluster.report(
      node,
      cluster.on(node).map((id) => running(id, { users: [slow(IN_MUNICH)] })),
    );
  cluster.pass(5_000, 'a', 'b');
  expect(cluster.reportToParent('web-1')?.usage?.users).toHaveLength(1);
});

test('a cluster that is cut off moves users to its siblings, which it knows from before', () => {
  const cluster = site();
  cluster.node('potsdam', {}, POTSDAM);
  const request = organised();
  if (request.type !== 'applyService') throw new Error('no service');
  cluster.fromParent({ id: 'web-1', service: 'web', spec: request.spec });
  const siblings = { 'web-1': gridOf({ ...MUNICH_SITE, use: { cpu: 5, memory: 5, disk: 5 } }) };
  cluster.step({ type: 'uplinkMessageReceived', message: { ...NOTHING_NEW, siblings } });
  cluster.step({ type: 'uplinkClosed' });
  const [id = ''] = cluster.on('potsdam');
  cluster.report('potsdam', [running(id, { users: [slow(IN_MUNICH)] })]);
  expect(movesIn(cluster)).toEqual([`${IN_MUNICH}: ${id} -> munich.example.org:8080`]);
});

test('two assignments of a cluster do not override each other when they move a network', () => {
  const cluster = site();
  for (const node of ['a', 'b']) cluster.node(node, {}, POTSDAM);
  const request = organised();
  if (request.type !== 'applyService') throw new Error('no service');
  const assignment = { service: 'web', spec: request.spec };
  cluster.fromParent({ ...assignment, id: 'web-1' }, { ...assignment, id: 'web-2' });
  const gridAt = (address: string) =>
    gridOf({ ...MUNICH_SITE, address, use: { cpu: 5, memory: 5, disk: 5 } });
  const siblings = { 'web-1': gridAt('one.example.org'), 'web-2': gridAt('two.example.org') };
  cluster.step({ type: 'uplinkMessageReceived', message: { ...NOTHING_NEW, siblings } });
  cluster.step({ type: 'uplinkClosed' });
  const [first = '', second = ''] = [...cluster.on('a'), ...cluster.on('b')];
  cluster.report('a', [running(first, { users: [slow(IN_MUNICH)] })]);
  const moves = movesIn(cluster);
  expect(moves).toHaveLength(1);
  cluster.report('b', [running(second, { users: [slow(IN_MUNICH)] })]);
  expect(movesIn(cluster)).toEqual(moves);
});

test('the parent finds a better instance for users that a cluster reports, but never there', () => {
  const edge = site();
  edge.cluster('brandenburg', ['p1', 'p2'], POTSDAM);
  edge.request(organised());
  const usage = {
    users: [slow(IN_MUNICH)],
    copies: 1,
    grid: gridOf({ ...POTSDAM_SITE, use: { cpu: 5, memory: 5, disk: 5 } }),
  };
  edge.report('brandenburg', [running('web-1', usage)]);
  expect(edge.core.state.instances.size).toBe(1);
  edge.cluster('bavaria', ['m1'], MUNICH);
  edge.report('brandenburg', [running('web-1', usage)]);
  const [added = ''] = edge.on('bavaria');
  expect(edge.told.get('bavaria')?.get(added)).toMatchObject({ near: MUNICH });
  edge.report('bavaria', [running(added)]);
  expect(movesIn(edge)).toEqual([`${IN_MUNICH}: web-1 -> ${added}`]);
});

test('a cluster can use a larger share before its parent looks for another place', () => {
  const edge = site();
  edge.cluster('bavaria', ['m1', 'm2'], MUNICH);
  edge.cluster('brandenburg', ['p1'], POTSDAM);
  edge.request(organised({ placement: { near: MUNICH, policy: 'nearest' } }, { max: 2 }));
  const usage = {
    users: [slow(IN_MUNICH)],
    copies: 1,
    grid: gridOf({ ...MUNICH_SITE, use: { cpu: 5, memory: 5, disk: 5 } }),
  };
  const share = () => edge.core.state.instances.get('web-1')?.share;
  edge.report('bavaria', [running('web-1', usage)]);
  expect(share()).toBe(2);
  // It has received the share, and still reports the users.
  edge.report('bavaria');
  expect(share()).toBe(1);
});

test('a cluster keeps a larger share while it adds a copy', () => {
  const edge = site();
  edge.cluster('bavaria', ['m1', 'm2'], MUNICH);
  edge.cluster('brandenburg', ['p1'], POTSDAM);
  edge.request(organised({ placement: { near: MUNICH, policy: 'nearest' } }, { max: 2 }));
  edge.report('bavaria', [running('web-1', { users: [slow(IN_POTSDAM)], copies: 1 })]);
  edge.report('bavaria', [running('web-1', { copies: 1 })]);
  edge.pass(10_000, 'bavaria', 'brandenburg');
  expect([edge.core.state.instances.get('web-1')?.share, edge.on('brandenburg')]).toEqual([2, []]);
});

test('a new instance skips a nearer cluster that runs the service on all nodes', () => {
  const edge = site();
  edge.cluster('munich', ['m1'], MUNICH);
  edge.cluster('garching', ['g1'], GARCHING);
  edge.request(organised({ replicas: 2 }));
  edge.cluster('potsdam', ['p1'], POTSDAM);
  const users = [{ network: IN_MUNICH, users: 1, latencyMs: 5 }];
  edge.report('munich', [running(edge.on('munich')[0] ?? '', { users, overload: 'cpu' })]);
  expect(['munich', 'garching', 'potsdam'].map((name) => edge.on(name).length)).toEqual([1, 1, 1]);
});

test('a share has only copies that nodes can run (self-organising/share-needs-node)', () => {
  const edge = site();
  const summaryOf = (...labels: readonly Record<string, string>[]) =>
    mergeSummaries(labels.map((one, at) => summary(`m${at}`, one, edge.runtimes, MUNICH)));
  const shareWith = (...labels: readonly Record<string, string>[]) => {
    edge.report('bavaria', [], [], { summary: summaryOf(...labels) });
    edge.pass(1_000, 'bavaria');
    return edge.core.state.instances.get('web-1')?.share;
  };
  const gpu = { gpu: 'yes' };
  edge.cluster('bavaria', ['m0'], MUNICH);
  shareWith(gpu);
  edge.request(organised({ placement: { labels: gpu } }, { max: 1_000 }));
  expect([shareWith(gpu, {}, {}), shareWith(gpu, gpu, {}, gpu)]).toEqual([1, 3]);
});

test('a smaller max reduces the shares once, and counts after the clusters have confirmed', () => {
  const edge = site();
  const clusters = ['bavaria', 'brandenburg'];
  edge.cluster('bavaria', namesOf('m', 9), MUNICH);
  edge.cluster('brandenburg', namesOf('p', 9), POTSDAM);
  edge.request(organised({ replicas: 2 }, { max: 10 }));
  edge.pass(1_000, ...clusters);
  edge.request(organised({ replicas: 2 }, { max: 7 }));
  edge.pass(3_000, ...clusters);
  const shares = [...edge.core.state.instances.values()].map(({ share }) => share ?? 0);
  expect(shares.reduce((sum, share) => sum + share, 0)).toBe(7);
});

test('an instance ends for lack of users also after another one has moved', () => {
  const edge = site();
  for (const node of ['a', 'b', 'c']) edge.node(node, {}, MUNICH);
  edge.request(organised({ replicas: 2 }));
  const report = () => {
    for (const node of ['a', 'b', 'c'])
      edge.report(
        node,
        edge.on(node).map((id) => running(id)),
        ['web-1', 'web-2', 'web-3'].filter((id) => !edge.on(node).includes(id)),
      );
  };
  report();
  edge.request({ type: 'migrateInstance', instance: 'web-1' });
  for (let step = 0; step < 15; step += 1) {
    edge.pass(1_000, 'a', 'b', 'c');
    report();
  }
  expect([...edge.core.state.instances.keys()]).toEqual(['web-2', 'web-3']);
  const node = ['a', 'b', 'c'].find((name) => edge.on(name).includes('web-2')) ?? '';
  edge.report(node, [running('web-2', { isIdle: true })]);
  expect(edge.core.state.instances.get('web-2')?.leaving).toBe('idle');
});

test('instances that wait for their last user count, and end if their place is needed (self-organising/at-most-max)', () => {
  const edge = site();
  const nodes = ['a', 'b', 'c'];
  for (const node of nodes) edge.node(node, {}, MUNICH);
  edge.request(organised({ replicas: 2 }, { max: 2 }));
  const isRunning = (id: string) => edge.core.state.instances.get(id)?.leaving !== 'surplus';
  const report = (idle?: string) => {
    for (const node of nodes) {
      const known = [...edge.core.state.instancesOn(node)].map(({ id }) => id);
      const [here, gone] = [known.filter(isRunning), known.filter((id) => !isRunning(id))];
      edge.report(
        node,
        here.map((id) => running(id, id === idle ? { isIdle: true } : {})),
        gone,
      );
    }
  };
  report();
  report('web-1');
  expect(edge.core.state.instances.get('web-1')?.leaving).toBe('idle');
  edge.request({ type: 'scaleService', name: 'web', replicas: 2 });
  expect(edge.core.state.instances.get('web-1')?.leaving).toBe('surplus');
  report();
  expect([...edge.core.state.instances.keys()]).toEqual(['web-2', 'web-3']);
});

test('a rollback keeps the number of instances within the rules that return', () => {
  const edge = site();
  for (const node of ['a', 'b', 'c']) edge.node(node, {}, MUNICH);
  edge.request(organised({}, { max: 1 }));
  edge.request(organised({ env: { VERSION: '2' } }, { max: 3 }));
  edge.request({ type: 'scaleService', name: 'web', replicas: 3 });
  edge.request({ type: 'rollbackService', name: 'web', to: 1 });
  expect(edge.core.state.services.get('web')?.replicas).toBe(1);
});
