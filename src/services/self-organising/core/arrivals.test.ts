/** The orders about moved users, and the outcome of their moves (ADR 0047). */
import { describe, expect, test } from 'vitest';
import type { Departure, HandoverOrder } from '../../../core/model/messages/handover.ts';
import type { InstanceUsage } from '../../../core/model/spec/self-organising.ts';
import { encodeCommand } from '../../../core/orchestrator/state/commands.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { MUNICH, organised, running } from '../../../core/orchestrator/testing/users.ts';
import { judgeMove } from './arrivals.ts';

const POTSDAM = { latitude: 52.391, longitude: 13.064 };
const network = '10.1.0.0/24';
const users = [{ network, users: 1, latencyMs: 50, isSlow: true as const }];
const REDIRECTION = { network, address: 'web-2.example.org', port: 8080 };

function orderOf(edge: TestOrchestrator, id: string): HandoverOrder | undefined {
  return edge.saidToChildren.findLast(({ handover }) => handover?.instance === id)?.handover?.order;
}

/** Users in Munich have just been moved from web-1 in Potsdam to web-2. */
class Move {
  readonly edge = new TestOrchestrator({ positionOf: () => MUNICH });

  constructor() {
    const { edge } = this;
    edge.node('potsdam', {}, POTSDAM);
    edge.request(organised());
    edge.node('munich', {}, MUNICH);
    edge.report('potsdam', [running('web-1', { users })]);
    this.target({});
  }

  get view() {
    return this.edge.core.usersOf('web', this.edge.nowMs);
  }

  get events(): string[] {
    const messages = this.edge.core.eventsAfter(0).map(({ message }) => message);
    return messages.filter((message) => message.includes('arrived'));
  }

  source(departure: Departure): this {
    const handover = { leaving: [{ network, departure }], seen: [] };
    const usage = departure === 'left' ? { handover } : { handover, users };
    this.edge.report('potsdam', [running('web-1', usage)]);
    return this;
  }

  target(usage: Partial<InstanceUsage>): this {
    this.edge.report('munich', [running('web-2', usage)]);
    return this;
  }

  arrive(): this {
    return this.target({ handover: { leaving: [], seen: [network] } });
  }

  pass(ms: number): this {
    this.edge.pass(ms, 'potsdam', 'munich');
    return this;
  }
}

test('the old instance is told the target in the step of the decision', () => {
  const { edge } = new Move();
  const none = { redirections: [], leaving: [], expected: [] };
  const leaving = [network];
  expect(orderOf(edge, 'web-1')).toEqual({ ...none, redirections: [REDIRECTION], leaving });
  expect(orderOf(edge, 'web-2')).toEqual({ ...none, expected: [network] });
});

test('users are not redirected to a target that is not ready', () => {
  const move = new Move();
  move.edge.report('munich', [{ ...running('web-2'), ready: false }]);
  expect(orderOf(move.pass(500).edge, 'web-1')?.redirections).toEqual([]);
});

test('an order is sent once in each session', () => {
  const move = new Move().pass(1_000);
  const { edge } = move;
  edge.saidToChildren.length = 0;
  move.source('connected').pass(1_000);
  expect(orderOf(edge, 'web-1')).toBeUndefined();
  edge.hello('potsdam', [running('web-1')]);
  expect(orderOf(move.pass(500).edge, 'web-1')?.redirections).toEqual([REDIRECTION]);
});

test("a cluster passes its parent's order on, keeps it offline, and reports on it", () => {
  const cluster = new TestOrchestrator();
  cluster.node('a', {}, POTSDAM);
  const request = organised();
  if (request.type !== 'applyService') throw new Error('no service');
  cluster.fromParent({ id: 'web-1', service: 'web', spec: request.spec });
  const order = { redirections: [REDIRECTION], leaving: [network], expected: [] };
  const versions = { epoch: 'p', from: 1, to: 1, more: false, heartbeatMs: 1_000 };
  const handover = { instance: 'web-1', order };
  cluster.step({
    type: 'uplinkMessageReceived',
    message: { type: 'desired', session: 'up', ...versions, set: [], unset: [], handover },
  });
  const [id = ''] = cluster.on('a');
  const report = { leaving: [{ network, departure: 'connected' as const }], seen: [] };
  cluster.report('a', [running(id, { handover: report })]);
  expect(cluster.reportToParent('web-1')?.usage?.handover).toEqual(report);
  cluster.step({ type: 'uplinkClosed' });
  cluster.pass(500, 'a');
  expect(orderOf(cluster, id)).toEqual(order);
});

test('a move counts when the target has its users and the source does not', () => {
  const move = new Move().source('connected').arrive().pass(5_000);
  expect(move.view?.moves).toMatchObject([{ state: 'moving' }]);
  move.source('silent');
  expect(move.view?.moves).toMatchObject([{ state: 'arrived' }]);
  expect(move.events).toEqual([`users of ${network} have arrived at web-2`]);
  expect(orderOf(move.edge, 'web-1')).toMatchObject({ redirections: [REDIRECTION], leaving: [] });
});

test('users who have left both instances are no failure', () => {
  const move = new Move().source('left').pass(100_000);
  expect([move.events, move.view?.moves[0]?.state]).toEqual([[], 'unconfirmed']);
});

test('a move whose users have left does not keep its idle target running', () => {
  const move = new Move().source('connected').target({ isIdle: true }).pass(20_000);
  expect(move.edge.on('munich')).toEqual(['web-2']);
  expect(move.source('left').edge.on('munich')).toEqual([]);
});

test.each([
  [1, 'users of 10.1.0.0/24 are'],
  [2, 'and 1 other network are'],
  [3, 'and 2 other networks are'],
])('the event of a move counts %i networks', (length, words) => {
  const { edge } = new Move();
  const networks = Array.from({ length }, (_, at) => `10.${at + 1}.0.0/24`);
  const move = { service: 'web', networks, from: 'web-1', to: 'web-2', why: '' };
  const decisions = [{ do: 'moveUsers', ...move }] as const;
  const data = encodeCommand({ atMs: edge.nowMs, command: { type: 'decide', decisions } });
  edge.step({ type: 'entryCommitted', index: edge.entries.length + 1, data, proposal: undefined });
  expect(edge.core.eventsAfter(0).at(-1)?.message).toContain(words);
});

test('users are not blamed for staying while their target is not ready', () => {
  const move = new Move().source('connected');
  move.edge.report('munich', [{ ...running('web-2'), ready: false }]);
  expect(move.pass(100_000).view?.failedMoves).toEqual([]);
});

test('a move is not judged by the last report of an offline source', () => {
  const move = new Move().source('connected').arrive().pass(89_000);
  move.edge.step({ type: 'childLinkClosed', child: 'potsdam' });
  move.edge.pass(3_000, 'munich');
  expect(move.events).toEqual([]);
});

test('an unused connection is no failure if the target is at another site', () => {
  const { edge } = new Move().source('silent');
  const move = { network, from: 'web-1', to: 'sibling', atMs: edge.nowMs - 100_000 };
  expect(judgeMove(move, edge.core.viewContext(edge.nowMs))).toBeNull();
});

test('users go to the copy to which the target has moved them last, as in DNS', () => {
  const moves = ['10.9.0.1', '10.9.0.2'].map((address) => ({ network, address, port: 80 }));
  const { edge } = new Move().target({ moves }).pass(1_000);
  expect(orderOf(edge, 'web-1')?.redirections).toEqual([moves[1]]);
});

describe('users who stay', () => {
  test.each([
    ['connected', 'connection', /keep their connection/],
    ['silent', 'connection', /keep their connection/],
    ['reconnecting', 'resolver', /no client subnet/],
  ] as const)('and are %s are reported after 90 s', (departure, cause, words) => {
    const move = new Move().source(departure).pass(89_000);
    expect(move.events).toEqual([]);
    move.pass(2_000);
    expect(move.events).toEqual([expect.stringMatching(words)]);
    expect(move.view?.failedMoves).toMatchObject([{ network, from: 'web-1', cause }]);
  });

  test('get no further instance for 15 minutes, unless the service changes', () => {
    const move = new Move().source('reconnecting').target({ isIdle: true }).pass(80_000);
    const { edge } = move;
    expect(edge.on('munich')).toEqual(['web-2']);
    move.pass(11_000);
    edge.report('munich', [], ['web-2']);
    move.pass(600_000);
    expect(edge.on('munich')).toEqual([]);
    expect(move.view?.failedMoves[0]?.retryAtMs).toBeCloseTo(edge.nowMs + 300_000, -4);
    edge.request(organised({}, { handover: 'close' }));
    expect(move.pass(1_000).edge.on('munich')).toHaveLength(1);
  });

  test('and come and go cause two events at most (handover/outcome-settles)', () => {
    const move = new Move().source('connected').pass(91_000);
    for (let round = 0; round < 3; round += 1) move.source('left').source('reconnecting');
    move.arrive();
    for (let round = 0; round < 3; round += 1) move.source('left').source('connected');
    expect(move.events).toEqual([
      expect.stringContaining('have not arrived'),
      expect.stringContaining('have arrived'),
    ]);
    expect(move.view?.failedMoves).toEqual([]);
  });
});
