import { describe, expect, it } from 'vitest';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { withLimits } from '../../core/raft/testing/small-limits.ts';
import { MemberList } from '../../core/swim/member-list.ts';
import type { GossipKey } from '../../ports/datagram.ts';
import { DatagramSeal } from './datagram-seal.ts';

const LONGEST_NAME = 'n'.repeat(63);
const HEADER_BYTES = 23;
const members = new MemberList(
  ['a', 'b', 'c', LONGEST_NAME].map((name) => ({ name, address: null })),
);
const key = (number: number, fill: number): GossipKey => ({
  number,
  secret: new Uint8Array(32).fill(fill),
});

function sealOf(name: string, ...keys: readonly GossipKey[]): DatagramSeal {
  const seal = new DatagramSeal(name);
  seal.setMembers(members);
  seal.setKeys(keys.length > 0 ? keys : [key(1, 1)]);
  return seal;
}

function sealed(from: DatagramSeal, to: string, content: string | Uint8Array = 'hello'): Buffer {
  return from.seal(to, Buffer.from(content)) ?? Buffer.alloc(0);
}

describe('a sealed datagram', () => {
  it('is opened by its receiver once', () => {
    const [a, b] = [sealOf('a'), sealOf('b')];
    const datagram = sealed(a, 'b');
    expect(b.open(datagram)).toEqual({ from: 'a', content: Buffer.from('hello') });
    expect(b.open(datagram)).toBe('it is a replay');
    expect(sealOf('c').open(datagram)).toContain('not sealed with the key');
  });

  it('is refused if any byte was changed or is missing', () => {
    const [a, b] = [sealOf('a'), sealOf('b')];
    const datagram = sealed(a, 'b');
    for (let at = 0; at < datagram.length; at += 1) {
      const damaged = Buffer.from(datagram);
      damaged[at] = (damaged[at] ?? 0) ^ 1;
      expect(b.open(damaged)).toEqual(expect.any(String));
      expect(b.open(datagram.subarray(0, at))).toEqual(expect.any(String));
    }
    expect(b.open(datagram)).toMatchObject({ from: 'a' });
  });

  it.each([
    ['another key of the same number', key(1, 2), 'not sealed with the key'],
    ['an old key', key(0, 1), 'old or unknown key'],
  ])('is refused with %s', (_, other, reason) => {
    expect(sealOf('b').open(sealed(sealOf('a', other), 'b'))).toContain(reason);
  });

  it('is refused if its sender is no member', () => {
    expect(sealOf('b').open(sealed(sealOf('outsider'), 'b'))).toBe('its sender is not a member');
  });

  it('is not larger than its limit', () => {
    const content = new Uint8Array(limits.datagramContentBytes);
    const datagram = sealed(sealOf(LONGEST_NAME), 'a', content);
    expect(datagram.length).toBeLessThanOrEqual(limits.datagramBytes);
  });

  it('never has the session and the count of another one, also after a restart', () => {
    const datagrams = Array.from({ length: 20 }, () => sealOf('a')).flatMap((process) =>
      Array.from({ length: 100 }, () => sealed(process, 'b')),
    );
    const headers = datagrams.map((datagram) => datagram.toString('hex', 0, HEADER_BYTES));
    expect(new Set(headers).size).toBe(datagrams.length);
  });

  it('may arrive a little later than the next ones, but not much', () => {
    const [a, b] = [sealOf('a'), sealOf('b')];
    const datagrams = Array.from({ length: 100 }, () => sealed(a, 'b'));
    const isOpened = (at: number) => typeof b.open(datagrams[at] ?? Buffer.alloc(0)) === 'object';
    expect([50, 49, 19, 50, 49, 18, 51, 99, 68, 67, 68].map(isOpened)).toEqual([
      ...[true, true, true, false, false, false, true],
      ...[true, true, false, false],
    ]);
  });
});

it('forgets the process that was silent for the longest time, above the limit', () => {
  const b = sealOf('b');
  const [first, second, third] = [1, 2, 3].map(() => sealed(sealOf('a'), 'b'));
  withLimits({ gossipSessions: 2 }, () => {
    for (const datagram of [first, second, third])
      expect(b.open(must(datagram, 'a datagram'))).toMatchObject({ from: 'a' });
    expect(b.open(must(second, 'a datagram'))).toBe('it is a replay');
    expect(b.open(must(first, 'a datagram'))).toMatchObject({ from: 'a' });
  });
});
