/**
 * Converts messages between members to bytes and back. `decodeSwimMessage` never throws, and
 * returns only messages that could have been encoded. Bytes after the end are ignored, so that
 * later releases can add fields.
 */
import { ByteReader } from '../base/byte-reader.ts';
import { ByteWriter } from '../base/byte-writer.ts';
import { limits } from '../base/limits/limits.ts';
import { isState, STATE_MAX } from './member-state.ts';
import type { MemberUpdate, SwimMessage, SwimMessageType, TablePart } from './messages.ts';

/** A type is sent as its index in this list, so new types must be appended. */
const TYPES = [
  'ping',
  'ack',
  'pingRequest',
  'nack',
  'news',
] as const satisfies readonly SwimMessageType[];
const PARTS = [null, 'page', 'known'] as const satisfies readonly (TablePart['type'] | null)[];
const NUMBER_MAX = 2 ** 32 - 1;
const KNOWN_BYTES_MAX = Math.ceil(limits.gossipMembers / 8);

/** Encodes into `memory`, which holds `limits.datagramContentBytes`, and returns the used part. */
export function encodeSwimMessage(message: SwimMessage, memory: Uint8Array): Uint8Array {
  const writer = new ByteWriter(memory);
  writer.byte(TYPES.indexOf(message.type));
  writer.integer(message.ping);
  writer.integer(message.target);
  writer.integer(message.period);
  writer.integer(message.list);
  writer.integer(message.sender);
  writer.integer(message.receiver);
  writer.byte(message.updates.length);
  for (const { member, state, witness } of message.updates) {
    writer.integer(member);
    writer.integer(state);
    writer.integer(witness === null ? 0 : witness + 1);
  }
  const { table } = message;
  writer.byte(PARTS.indexOf(table?.type ?? null));
  if (table?.type === 'known') writer.bytes(table.bits);
  else if (table) {
    writer.integer(table.from);
    writer.byte(table.states.length);
    for (const state of table.states) writer.integer(state);
  }
  return writer.done();
}

/** Returns null if the bytes are not a message. */
export function decodeSwimMessage(bytes: Uint8Array): SwimMessage | null {
  const reader = new ByteReader(bytes);
  const type = TYPES[reader.byte()];
  if (type === undefined) return null;
  const message = {
    type,
    ping: reader.integer(NUMBER_MAX),
    target: readMember(reader),
    period: reader.integer(NUMBER_MAX),
    list: reader.integer(NUMBER_MAX),
    sender: readState(reader),
    receiver: readState(reader),
    updates: readUpdates(reader),
    table: readPart(reader),
  };
  return reader.isBad ? null : message;
}

function readUpdates(reader: ByteReader): readonly MemberUpdate[] {
  const updates: MemberUpdate[] = [];
  const count = reader.byte();
  if (count > limits.gossipUpdates) reader.fail();
  for (let at = 0; at < count && !reader.isBad; at += 1) {
    const member = readMember(reader);
    const state = readState(reader);
    const witness = reader.integer(limits.gossipMembers);
    updates.push({ member, state, witness: witness === 0 ? null : witness - 1 });
  }
  return updates;
}

function readPart(reader: ByteReader): TablePart | null {
  const type = PARTS[reader.byte()];
  if (type === undefined) reader.fail();
  if (!type) return null;
  if (type === 'known') return { type, bits: reader.bytes(KNOWN_BYTES_MAX) };
  const from = readMember(reader);
  const count = reader.byte();
  if (count > limits.gossipPage) reader.fail();
  const states: number[] = [];
  for (let at = 0; at < count && !reader.isBad; at += 1) states.push(readState(reader));
  return { type, from, states };
}

function readMember(reader: ByteReader): number {
  return reader.integer(limits.gossipMembers - 1);
}

function readState(reader: ByteReader): number {
  const state = reader.integer(STATE_MAX);
  if (!isState(state)) reader.fail();
  return state;
}
