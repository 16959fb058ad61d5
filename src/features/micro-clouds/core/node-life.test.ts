import { describe, expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import type { Formation } from './formation.ts';
import { NodeLife, type NodeLifeEffect, type NodeLifeInput } from './node-life.ts';
import { formationOf, MEETING_POINT } from './testing.ts';

/** A node whose driver succeeds in everything, unless a test says otherwise. */
class TestNode {
  readonly life = new NodeLife('b');
  readonly effects: NodeLifeEffect[] = [];
  nowMs = 0;
  canEnter = true;

  constructor(formation: Formation | null = null) {
    this.step({ type: 'restored', formation });
  }

  step(input: NodeLifeInput): void {
    for (const effect of this.life.step(this.nowMs, input)) {
      this.effects.push(effect);
      if (effect.type === 'run') this.step({ type: 'started' });
      if (effect.type === 'enter')
        this.step(
          this.canEnter
            ? { type: 'entered', part: effect.part }
            : { type: 'enterFailed', part: effect.part, reason: 'no route', isTemporary: true },
        );
    }
  }

  send(formation: Formation): void {
    this.step({ type: 'formationReceived', formation });
  }

  /** Time passes until the node needs no more of it, at most for so long. */
  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    while (this.life.nextWakeMs() <= endMs) {
      this.nowMs = this.life.nextWakeMs();
      this.step({ type: 'timePassed' });
    }
    this.nowMs = endMs;
  }

  get part(): string {
    const last = this.effects.findLast((effect) => effect.type === 'run');
    return last?.type === 'run' ? last.part.kind : 'none';
  }

  get questions(): number {
    return this.effects.filter(({ type }) => type === 'askHome').length;
  }
}

const JOINABLE = { meetingPoint: MEETING_POINT };

describe('a node of the pool', () => {
  test('stays at home until its cluster has admitted it (formation/admitted-before-leaving)', () => {
    const node = new TestNode();
    node.canEnter = false;
    node.send(formationOf(1, ['a', 'b'], JOINABLE));
    expect(node.part).toBe('free');
    node.canEnter = true;
    node.pass(1_000);
    expect(node.part).toBe('voter');
  });

  test('waits for the founder, or founds the cluster itself', () => {
    const member = new TestNode();
    member.send(formationOf(1, ['a', 'b']));
    expect(member.part).toBe('free');
    const founder = new TestNode();
    founder.send(formationOf(1, ['b', 'a']));
    expect(founder.part).toBe('founder');
  });

  test('reports a cluster that it cannot join, and does not try the same formation again', () => {
    const node = new TestNode();
    node.canEnter = false;
    node.send(formationOf(1, ['a', 'b'], JOINABLE));
    node.pass(60_000);
    const problem = { type: 'reportProblem', number: 1, reason: 'no route' };
    expect(node.effects.filter(({ type }) => type === 'reportProblem')).toEqual([problem]);
    node.canEnter = true;
    node.send(formationOf(1, ['a', 'b'], JOINABLE));
    expect(node.part).toBe('free');
    node.send(formationOf(2, ['a', 'b'], JOINABLE));
    expect(node.part).toBe('voter');
  });

  test('ignores an older formation, and goes home when it is no member any more (formation/highest-number-wins)', () => {
    const node = new TestNode(formationOf(5, ['a', 'b'], JOINABLE));
    expect(node.part).toBe('voter');
    node.send(formationOf(4, ['a'], JOINABLE));
    expect(node.part).toBe('voter');
    node.send(formationOf(6, ['a'], JOINABLE));
    expect(node.part).toBe('free');
  });

  test('ignores an older formation also while it starts its part in a cluster (formation/highest-number-wins)', () => {
    const life = new NodeLife('b');
    life.step(0, { type: 'restored', formation: formationOf(5, ['a', 'b'], JOINABLE) });
    life.step(0, { type: 'formationReceived', formation: formationOf(4, ['a'], JOINABLE) });
    expect(life.step(0, { type: 'started' })).toEqual([]);
  });

  test('asks its home when it has lost its cluster, after growing pauses', () => {
    const node = new TestNode(formationOf(5, ['a', 'b'], JOINABLE));
    node.step({ type: 'connectionChanged', isConnected: true });
    node.pass(3_600_000);
    expect(node.questions).toBe(0);
    node.step({ type: 'connectionChanged', isConnected: false });
    node.pass(31_000);
    expect(node.questions).toBe(1);
    node.pass(60_000);
    expect(node.questions).toBe(2);
    node.step({ type: 'homeAnswered', formation: formationOf(5, ['a', 'b'], JOINABLE) });
    expect(node.part).toBe('voter');
    node.step({ type: 'homeAnswered', formation: null });
    expect(node.part).toBe('free');
  });

  test('a worker that is cut off learns at home where its cluster is now', () => {
    const before = formationOf(1, ['a', 'b'], JOINABLE);
    const members = before.members.map((member) => ({ ...member, isVoter: member.node === 'a' }));
    const node = new TestNode({ ...before, members });
    const meetingPoint = { ...MEETING_POINT, url: 'https://c:7443' };
    node.pass(30_000);
    node.step({ type: 'homeAnswered', formation: { ...before, members, meetingPoint } });
    expect(node.effects.at(-1)).toMatchObject({
      type: 'run',
      part: { kind: 'worker', meetingPoint },
    });
    const count = node.effects.length;
    node.step({ type: 'homeAnswered', formation: { ...before, members, meetingPoint } });
    expect(node.effects).toHaveLength(count);
  });

  test('a worker becomes a voter without leaving its cluster', () => {
    const worker = formationOf(1, ['a', 'b'], JOINABLE);
    const [a, b] = worker.members;
    const members = [must(a, 'a'), { ...must(b, 'b'), isVoter: false }];
    const node = new TestNode({ ...worker, members });
    expect(node.part).toBe('worker');
    node.send(formationOf(2, ['a', 'b'], JOINABLE));
    expect(node.part).toBe('voter');
    expect(
      node.effects.some((effect) => effect.type === 'run' && effect.part.kind === 'free'),
    ).toBe(false);
  });
});
