/** Tests of src/ports/datagram.ts for every adapter: in memory and on UDP. */
import { afterEach, describe, expect, it } from 'vitest';
import { limits } from '../../src/core/base/limits/limits.ts';
import { type GossipMember, MemberList } from '../../src/core/swim/member-list.ts';
import type { DatagramLink, GossipKey } from '../../src/ports/datagram.ts';
import { EventRecorder } from '../rig/event-recorder.ts';
import { until } from '../rig/until.ts';

export interface DatagramWorld {
  /** Starts a member, again if it has run before. */
  link(name: string): DatagramLink;
  addressOf(name: string): string;
}

const WAIT_MS = 10_000;
const key = (number: number, fill = number): GossipKey => ({
  number,
  secret: new Uint8Array(32).fill(fill),
});

class TestMember {
  readonly name: string;
  readonly link: DatagramLink;
  readonly heard = new EventRecorder<string>();
  /** Calls of the listener inside one of ours. */
  nested = 0;
  #isCalling = false;

  constructor(world: DatagramWorld, name: string) {
    this.name = name;
    this.link = world.link(name);
  }

  open(): Promise<void> {
    return this.link.open({
      received: (from, content) => {
        if (this.#isCalling) this.nested += 1;
        this.heard.push(`${from}: ${Buffer.from(content).toString()}`);
      },
    });
  }

  send(to: TestMember, text: string): void {
    this.#isCalling = true;
    this.link.send(to.name, Buffer.from(text));
    this.#isCalling = false;
  }

  /** Sends until it arrives, because datagrams may be lost. */
  async say(to: TestMember, text: string): Promise<void> {
    const expected = `${this.name}: ${text}`;
    const hasHeard = () => {
      if (to.heard.all.includes(expected)) return true;
      this.send(to, text);
      return false;
    };
    await until(`${to.name} hears ${text.slice(0, 40)}`, hasHeard, WAIT_MS);
  }
}

export function describeDatagramLink(
  name: string,
  createWorld: () => Promise<DatagramWorld>,
): void {
  describe(`datagrams: ${name}`, () => {
    let world: DatagramWorld;
    const members: TestMember[] = [];

    const listed = (...names: readonly string[]): MemberList =>
      new MemberList(
        names.map((one): GossipMember => ({ name: one, address: world.addressOf(one) })),
      );
    const start = async (
      one: string,
      list = listed('a', 'b'),
      keys: readonly GossipKey[] = [key(1)],
    ): Promise<TestMember> => {
      const member = new TestMember(world, one);
      members.push(member);
      member.link.setMembers(list);
      member.link.setKeys(keys);
      await member.open();
      return member;
    };
    const startPair = async () => {
      world = await createWorld();
      return { a: await start('a'), b: await start('b') };
    };
    const converse = async (a: TestMember, b: TestMember, text: string): Promise<void> => {
      await a.say(b, text);
      await b.say(a, text);
    };

    afterEach(async () => {
      await Promise.all(members.splice(0).map(({ link }) => link.close()));
    });

    it.each([0, 99_999])('skips a member whose address has the port %i', async (port) => {
      const { a, b } = await startPair();
      const members = [
        { name: 'a', address: world.addressOf('a') },
        { name: 'b', address: `127.0.0.1:${port}` },
      ];
      a.link.setMembers(new MemberList(members));
      expect(() => a.send(b, 'hello')).not.toThrow();
    });

    it('datagram/at-most-once: carries datagrams unchanged, up to the largest, and each once', async () => {
      const { a, b } = await startPair();
      await a.say(b, 'x'.repeat(limits.datagramContentBytes));
      const count = 50;
      for (let number = 0; number < count; number += 1) a.send(b, `number ${number}`);
      await converse(a, b, 'done');
      const numbers = b.heard.all.filter((text) => text.includes('number'));
      expect(numbers.length).toBeGreaterThan(0);
      expect(new Set(numbers).size).toBe(numbers.length);
    });

    it('datagram/members-only: hears neither members of another list nor those with another key', async () => {
      world = await createWorld();
      const all = listed('a', 'b', 'c', 'd');
      const a = await start('a', all);
      const b = await start('b', listed('a', 'b', 'd'));
      const c = await start('c', all);
      const d = await start('d', all, [key(1, 7)]);
      await c.say(a, 'I am here');
      for (const outsider of [c, d])
        for (let time = 0; time < 10; time += 1) outsider.send(b, 'hi');
      await converse(a, b, 'among members');
      expect(b.heard.all.filter((text) => !text.startsWith('a:'))).toEqual([]);
    });

    it('datagram/no-reflection: sends nothing to members that are not listed or have no address', async () => {
      world = await createWorld();
      const a = await start(
        'a',
        new MemberList([{ name: 'a', address: null }, ...listed('b').members]),
      );
      const b = await start(
        'b',
        new MemberList([{ name: 'a', address: null }, ...listed('b').members]),
      );
      const c = await start('c', listed('a', 'b', 'c'));
      await a.say(b, 'hello');
      b.send(a, 'no address');
      b.send(c, 'not listed');
      b.link.setMembers(listed('a', 'b', 'c'));
      await b.say(a, 'with an address');
      await b.say(c, 'listed');
      expect(a.heard.all[0]).toBe('b: with an address');
      expect(c.heard.all[0]).toBe('b: listed');
    });

    it('datagram/key-rotation: members change their key at different times, and then the old one is refused', async () => {
      const { a, b } = await startPair();
      await converse(a, b, 'old key');
      a.link.setKeys([key(1), key(2)]);
      await b.say(a, 'b has the old key');
      await a.say(b, 'a has both keys');
      b.link.setKeys([key(2)]);
      await b.say(a, 'b has the new key');
      await a.say(b, 'a still has both keys');
      a.link.setKeys([key(2)]);
      await converse(a, b, 'new key');
      b.link.setKeys([key(1)]);
      for (let time = 0; time < 10; time += 1) b.send(a, 'the old key again');
      b.link.setKeys([key(2)]);
      await converse(a, b, 'the end');
      expect(a.heard.all).not.toContain('b: the old key again');
    });

    it('datagram/no-reentry: calls the listener neither inside a call nor after its end, and hears the next process', async () => {
      const { a, b } = await startPair();
      await converse(a, b, 'hello');
      a.send(b, 'too late');
      await b.link.close();
      const before = b.heard.all.length;
      const next = await start('b');
      await converse(a, next, 'again');
      expect(b.heard.all.length).toBe(before);
      expect(a.nested + b.nested + next.nested).toBe(0);
    });
  });
}
