/** One member, step by step. test/sim/gossip.test.ts has whole clusters. */
import { describe, expect, it } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { Prng } from '../base/prng.ts';
import type { SwimEffect, SwimInput, Verdict } from './contract.ts';
import { MemberList } from './member-list.ts';
import { ALIVE, DEAD, LEFT, SUSPECTED, stateOf, UNKNOWN, VOUCHED } from './member-state.ts';
import type { MemberUpdate, SwimMessage, SwimMessageType } from './messages.ts';
import { Swim } from './swim.ts';
import { PROBE_INTERVAL_MS, SUSPICION_MS, UNCONFIRMED_FACTOR } from './timing.ts';

type Sent = Extract<SwimEffect, { type: 'send' }>;

const listOf = (...names: readonly string[]) =>
  new MemberList(names.map((name) => ({ name, address: name })));

const alive = stateOf(1, ALIVE);
const suspected = stateOf(1, SUSPECTED);
const dead = stateOf(1, DEAD);

/** The member `a`. The others answer its pings, unless they are in `silent`. */
class TestCluster {
  readonly swim: Swim;
  readonly sent: Sent[] = [];
  readonly verdicts: Verdict[] = [];
  readonly silent = new Set<string>();
  nowMs = 1_000;
  list: MemberList;

  constructor(...names: readonly string[]) {
    this.list = listOf('a', ...names);
    this.swim = new Swim({ name: 'a', members: this.list, hasLifeguard: true }, new Prng(1));
    this.step({ type: 'timePassed' });
    for (const name of names) this.receive(name, 'news');
    this.verdicts.length = 0;
  }

  step(input: SwimInput): readonly Sent[] {
    const effects = this.swim.step(this.nowMs, input);
    const sent = effects.filter((effect) => effect.type === 'send');
    this.sent.push(...sent);
    for (const effect of effects) if (effect.type !== 'send') this.verdicts.push(effect);
    for (const { to, message } of sent) this.#answer(to, message);
    return sent;
  }

  #answer(from: string, message: SwimMessage): void {
    if (this.silent.has(from)) return;
    if (message.type === 'ping') this.receive(from, 'ack', { ping: message.ping });
    if (message.type === 'pingRequest') this.receive(from, 'nack', { ping: message.ping });
  }

  receive(from: string, type: SwimMessageType, fields: Partial<SwimMessage> = {}): readonly Sent[] {
    const message = {
      type,
      ping: 0,
      target: 0,
      period: 0,
      list: this.list.hash,
      sender: alive,
      receiver: alive,
      updates: [],
      table: null,
      ...fields,
    };
    return this.step({ type: 'messageReceived', from, message });
  }

  hear(from: string, ...updates: readonly MemberUpdate[]): readonly Sent[] {
    return this.receive(from, 'news', { updates });
  }

  update(name: string, state: number, witness: string | null = null): MemberUpdate {
    const numberOf = (one: string) => this.list.numberOf(one) ?? -1;
    return { member: numberOf(name), state, witness: witness === null ? null : numberOf(witness) };
  }

  run(ms: number): void {
    const endMs = this.nowMs + ms;
    for (let atMs = this.swim.nextWakeMs(); atMs <= endMs; atMs = this.swim.nextWakeMs()) {
      this.nowMs = Math.max(this.nowMs, atMs);
      this.step({ type: 'timePassed' });
    }
    this.nowMs = endMs;
  }

  /** The last state of a member that `a` has told another one. */
  told(name: string): number | undefined {
    const updates = this.sent.flatMap(({ message }) => message.updates);
    return updates.findLast(({ member }) => member === this.list.numberOf(name))?.state;
  }
}

describe('probes', () => {
  it('each member in turn, once in every round', () => {
    const cluster = new TestCluster('b', 'c', 'd', 'e');
    cluster.run(PROBE_INTERVAL_MS);
    cluster.sent.length = 0;
    cluster.run(40 * PROBE_INTERVAL_MS);
    const pings = cluster.sent.filter(({ message }) => message.type === 'ping');
    expect(pings).toHaveLength(40);
    for (const name of ['b', 'c', 'd', 'e'])
      expect(pings.filter(({ to }) => to === name).length).toBeGreaterThanOrEqual(9);
    expect(cluster.verdicts).toEqual([]);
  });

  it('a silent member with the help of three others, and then suspects it', () => {
    const cluster = new TestCluster('b', 'c', 'd', 'e', 'f');
    cluster.silent.add('b');
    while (cluster.told('b') !== suspected) cluster.run(10);
    const requests = cluster.sent.filter(({ message }) => message.type === 'pingRequest');
    expect(new Set(requests.map(({ to }) => to)).size).toBe(3);
    expect(cluster.verdicts).toEqual([]);
  });

  it('for others, and passes on the answer or its absence', () => {
    const cluster = new TestCluster('b', 'c', 'd');
    cluster.silent.add('b').add('c');
    const [ping] = cluster.receive('d', 'pingRequest', { ping: 7, target: 1 });
    expect(ping).toMatchObject({ to: 'b', message: { type: 'ping' } });
    const own = ping?.message.ping ?? 0;
    expect(cluster.receive('b', 'ack', { ping: own })).toMatchObject([
      { to: 'd', message: { type: 'ack', ping: 7 } },
    ]);
    cluster.receive('d', 'pingRequest', { ping: 8, target: 2 });
    cluster.run(300);
    expect(cluster.sent).toContainEqual(
      expect.objectContaining({ message: expect.objectContaining({ type: 'nack', ping: 8 }) }),
    );
  });
});

describe('a suspected member', () => {
  const timeOfDeath = (cluster: TestCluster): number => {
    const startMs = cluster.nowMs;
    while (cluster.verdicts.length === 0) cluster.run(10);
    expect(cluster.verdicts).toEqual([{ type: 'memberDead', member: 'b' }]);
    return cluster.nowMs - startMs;
  };

  it('is dead sooner if others confirm', () => {
    const names = ['b', 'c', 'd', 'e', 'f', 'g'];
    const alone = new TestCluster(...names);
    alone.hear('c', alone.update('b', suspected, 'c'));
    const confirmed = new TestCluster(...names);
    for (const name of ['c', 'd', 'e', 'f'])
      confirmed.hear('c', confirmed.update('b', suspected, name));
    expect(timeOfDeath(confirmed)).toBeCloseTo(SUSPICION_MS, -2);
    expect(timeOfDeath(alone)).toBeCloseTo(SUSPICION_MS * UNCONFIRMED_FACTOR, -2);
  });

  it('is alive again if it refutes in time', () => {
    const cluster = new TestCluster('b', 'c');
    cluster.hear('c', cluster.update('b', suspected, 'c'));
    cluster.run(SUSPICION_MS / 2);
    cluster.hear('c', cluster.update('b', stateOf(2, ALIVE)));
    cluster.run(10 * SUSPICION_MS);
    expect(cluster.verdicts).toEqual([]);
  });

  it('learns of it with the next message', () => {
    const cluster = new TestCluster('b', 'c');
    cluster.hear('c', cluster.update('b', suspected, 'c'));
    expect(cluster.receive('b', 'ping', { ping: 1 })).toContainEqual(
      expect.objectContaining({ message: expect.objectContaining({ receiver: suspected }) }),
    );
  });
});

describe('swim/monotonic-state: an older state', () => {
  it('changes nothing', () => {
    const cluster = new TestCluster('b', 'c');
    cluster.hear('c', cluster.update('b', stateOf(3, ALIVE)));
    cluster.hear('c', cluster.update('b', stateOf(2, LEFT)), cluster.update('b', suspected, 'c'));
    cluster.run(10 * SUSPICION_MS);
    expect(cluster.verdicts).toEqual([]);
  });
});

describe('swim/only-self-refutes: a member refutes', () => {
  it.each([
    ['its suspicion', suspected, stateOf(2, ALIVE)],
    ['its death', stateOf(4, DEAD), stateOf(5, ALIVE)],
    ['that it has left, when it is back', stateOf(2, LEFT), stateOf(3, ALIVE)],
    ['that it has to be vouched for, when it is reached', stateOf(1, VOUCHED), stateOf(2, ALIVE)],
  ])('%s, already in its answer', (_, receiver, own) => {
    const cluster = new TestCluster('b', 'c');
    const [answer] = cluster.receive('b', 'ping', { ping: 1, receiver });
    expect(answer).toMatchObject({ to: 'b', message: { type: 'ack', sender: own } });
    cluster.run(500);
    expect(cluster.told('a')).toBe(own);
  });

  it('and comes back from the dead', () => {
    const cluster = new TestCluster('b', 'c');
    cluster.silent.add('b');
    cluster.run(20 * SUSPICION_MS);
    cluster.receive('b', 'news', { sender: alive });
    expect(cluster.verdicts).toEqual([{ type: 'memberDead', member: 'b' }]);
    cluster.receive('b', 'news', { sender: stateOf(2, ALIVE) });
    expect(cluster.verdicts.at(-1)).toEqual({ type: 'memberAlive', member: 'b' });
  });
});

describe('swim/only-self-refutes: another witness', () => {
  it('keeps a member alive that does not answer, and tells the others', () => {
    const cluster = new TestCluster('b', 'c');
    cluster.step({ type: 'vouched', member: 'b', isAlive: true });
    cluster.silent.add('b');
    cluster.run(60_000);
    expect(cluster.verdicts).toEqual([]);
    expect(cluster.told('b')).toBe(stateOf(1, VOUCHED));
    cluster.step({ type: 'vouched', member: 'b', isAlive: false });
    cluster.run(60_000);
    expect(cluster.verdicts).toEqual([{ type: 'memberDead', member: 'b' }]);
  });

  it('vouches again if the member was reached for a moment', () => {
    const cluster = new TestCluster('b', 'c');
    cluster.step({ type: 'vouched', member: 'b', isAlive: true });
    cluster.receive('b', 'news', { sender: stateOf(2, ALIVE) });
    cluster.silent.add('b');
    cluster.run(60_000);
    expect(cluster.verdicts).toEqual([]);
    expect(cluster.told('b')).toBe(stateOf(2, VOUCHED));
  });

  it('is believed by the others', () => {
    const cluster = new TestCluster('b', 'c');
    cluster.silent.add('b');
    cluster.hear('c', cluster.update('b', stateOf(1, VOUCHED)));
    cluster.run(60_000);
    expect(cluster.verdicts).toEqual([]);
  });

  it('makes a member known that was never heard of', () => {
    const cluster = new TestCluster('b');
    cluster.list = listOf('a', 'b', 'c');
    cluster.step({ type: 'membersChanged', members: cluster.list });
    cluster.silent.add('c');
    cluster.run(60_000);
    expect(cluster.verdicts).toEqual([]);
    cluster.step({ type: 'vouched', member: 'c', isAlive: true });
    expect(cluster.verdicts).toEqual([{ type: 'memberAlive', member: 'c' }, { type: 'allKnown' }]);
  });
});

describe('swim/time-to-refute: what another member declares dead', () => {
  it('can still refute', () => {
    const cluster = new TestCluster('b', 'c', 'd');
    cluster.hear('c', cluster.update('b', dead));
    cluster.run(SUSPICION_MS / 2);
    cluster.hear('c', cluster.update('b', stateOf(2, ALIVE)));
    cluster.run(10 * SUSPICION_MS);
    expect(cluster.verdicts).toEqual([]);
  });

  it('is dead without further confirmations', () => {
    const cluster = new TestCluster('b', 'c', 'd', 'e');
    cluster.silent.add('b');
    cluster.hear('c', cluster.update('b', dead));
    cluster.run(SUSPICION_MS + 10);
    expect(cluster.verdicts).toEqual([{ type: 'memberDead', member: 'b' }]);
  });
});

it('swim/read-before-timeout: a member that was paused first reads what has arrived', () => {
  const cluster = new TestCluster('b', 'c', 'd');
  cluster.hear('c', cluster.update('b', dead));
  cluster.run(SUSPICION_MS / 2);
  cluster.nowMs += 60_000;
  cluster.step({ type: 'timePassed' });
  cluster.hear('c', cluster.update('b', stateOf(2, ALIVE)));
  cluster.run(10 * SUSPICION_MS);
  expect(cluster.verdicts).toEqual([]);
});

describe('a list of members', () => {
  it('has the same numbers in any order, and a limit', () => {
    expect(listOf('b', 'a', 'c').hash).toBe(listOf('c', 'a', 'b').hash);
    expect(listOf('b', 'a').numberOf('b')).toBe(1);
    const names = Array.from({ length: limits.gossipMembers + 1 }, (_, at) => `m${at}`);
    expect(() => listOf(...names)).toThrow('10001 members gossip');
  });

  it('is known once all have been heard of, or are known to others', () => {
    const cluster = new TestCluster();
    cluster.list = listOf('a', 'b', 'c', 'd');
    cluster.step({ type: 'membersChanged', members: cluster.list });
    cluster.receive('b', 'news');
    expect(cluster.verdicts).toEqual([{ type: 'memberAlive', member: 'b' }]);
    const states = [UNKNOWN, alive, alive, alive];
    cluster.receive('b', 'news', { table: { type: 'page', from: 0, states } });
    expect(cluster.verdicts.slice(1)).toEqual([
      { type: 'memberAlive', member: 'c' },
      { type: 'memberAlive', member: 'd' },
      { type: 'allKnown' },
    ]);
  });

  it('keeps what is known of members that stay', () => {
    const cluster = new TestCluster('b', 'd');
    cluster.silent.add('d');
    cluster.hear('b', cluster.update('d', dead));
    cluster.run(2 * SUSPICION_MS);
    cluster.list = listOf('a', 'b', 'c', 'd');
    cluster.step({ type: 'membersChanged', members: cluster.list });
    cluster.receive('c', 'news');
    expect(cluster.verdicts).toEqual([
      { type: 'memberDead', member: 'd' },
      { type: 'memberAlive', member: 'c' },
    ]);
  });

  it('that another member does not have yet gives its numbers no meaning', () => {
    const cluster = new TestCluster('b', 'c', 'd');
    const updates = [cluster.update('c', stateOf(5, LEFT))];
    const sent = cluster.receive('b', 'ping', { ping: 5, list: cluster.list.hash - 1, updates });
    expect(sent).toMatchObject([{ to: 'b', message: { type: 'ack', ping: 5 } }]);
    expect(cluster.verdicts).toEqual([]);
  });
});

it('a member that leaves says so, and does nothing more', () => {
  const cluster = new TestCluster('b', 'c');
  const sent = cluster.step({ type: 'leaveRequested' });
  expect(sent.map(({ to }) => to).sort()).toEqual(['b', 'c']);
  expect(cluster.told('a')).toBe(stateOf(2, LEFT));
  expect(cluster.receive('b', 'ping', { ping: 1 })).toEqual([]);
  expect(cluster.swim.nextWakeMs()).toBe(Number.POSITIVE_INFINITY);
});

it('an update goes out with a limited number of messages', () => {
  const cluster = new TestCluster('b', 'c');
  cluster.run(60_000);
  cluster.sent.length = 0;
  cluster.hear('b', cluster.update('c', stateOf(2, ALIVE)));
  cluster.run(60_000);
  const carriers = cluster.sent.filter(({ message }) => message.updates.length > 0);
  expect(carriers).toHaveLength(4);
});

it('survives the highest numbers that a hostile member can send', () => {
  const cluster = new TestCluster('b', 'c');
  cluster.receive('b', 'news', { receiver: 2 ** 32 - 8, period: 2 ** 32 - 1 });
  cluster.list = listOf('a', 'b', 'c', 'd');
  cluster.step({ type: 'membersChanged', members: cluster.list });
  const table = { type: 'known', bits: Uint8Array.of(255) } as const;
  cluster.receive('b', 'news', { receiver: stateOf(2, ALIVE), table });
  cluster.receive('b', 'ping');
  cluster.nowMs += PROBE_INTERVAL_MS;
  cluster.step({ type: 'timePassed' });
  const numbers = cluster.sent.flatMap(({ message }) => [message.sender, message.period]);
  expect(Math.max(...numbers)).toBe(2 ** 32 - 8);
});
