import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { decodeSwimMessage, encodeSwimMessage } from './frames.ts';
import { ALIVE, FIRST_ALIVE, STATE_MAX, stateOf, UNKNOWN, VOUCHED } from './member-state.ts';
import type { MemberUpdate, SwimMessage, TablePart } from './messages.ts';

const LARGEST_STATE = stateOf(Math.floor(STATE_MAX / 8), VOUCHED);
const number = fc.nat(2 ** 32 - 1);
const member = fc.nat(limits.gossipMembers - 1);
const state = fc.oneof(
  fc.constant(UNKNOWN),
  fc.constant(LARGEST_STATE),
  fc
    .tuple(fc.integer({ min: 1, max: 300 }), fc.constantFrom(ALIVE, 1, 2, 3, VOUCHED))
    .map(([incarnation, status]) => stateOf(incarnation, status)),
);
const updates: fc.Arbitrary<readonly MemberUpdate[]> = fc.array(
  fc.record({ member, state, witness: fc.option(member) }),
  { maxLength: limits.gossipUpdates },
);
const head = fc.record({
  type: fc.constantFrom('ping', 'ack', 'pingRequest', 'nack', 'news'),
  ping: number,
  target: member,
  period: number,
  list: number,
  sender: state,
  receiver: state,
});
const page: fc.Arbitrary<TablePart> = fc.record({
  type: fc.constant('page' as const),
  from: member,
  states: fc.array(state, { maxLength: limits.gossipPage }),
});
const known: fc.Arbitrary<TablePart> = fc
  .uint8Array({ maxLength: limits.gossipMembers / 8 })
  .map((bits) => ({ type: 'known', bits: new Uint8Array(bits) }));
const content = fc.oneof(
  fc.record({ updates, table: fc.option(page) }),
  fc.record({ updates: fc.constant([]), table: known }),
);
const message: fc.Arbitrary<SwimMessage> = fc
  .tuple(head, content)
  .map(([first, second]) => ({ ...first, ...second }));

function encode(one: SwimMessage): Uint8Array {
  return encodeSwimMessage(one, new Uint8Array(limits.datagramContentBytes));
}

it('decodes what it encodes, and every message fits into a datagram', async () => {
  await fc.assert(
    fc.property(message, (one) => {
      const bytes = encode(one);
      expect(bytes.length).toBeLessThanOrEqual(limits.datagramContentBytes);
      expect(decodeSwimMessage(bytes)).toEqual(one);
    }),
  );
});

it('ignores the fields of a later release', async () => {
  await fc.assert(
    fc.property(message, (one) => {
      const longer = new Uint8Array([...encode(one), 1, 2, 3]);
      expect(decodeSwimMessage(longer)).toEqual(one);
    }),
  );
});

it('returns null for other bytes, and never throws', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      const decoded = decodeSwimMessage(bytes);
      if (decoded) expect(decodeSwimMessage(encode(decoded))).toEqual(decoded);
    }),
  );
  const bytes = encode({
    type: 'news',
    ping: 0,
    target: 0,
    period: 1,
    list: 1,
    sender: FIRST_ALIVE,
    receiver: UNKNOWN,
    updates: [],
    table: { type: 'page', from: 0, states: [FIRST_ALIVE, FIRST_ALIVE] },
  });
  expect(decodeSwimMessage(bytes.subarray(0, -1))).toBeNull();
});
