/**
 * Converts messages between replicas to bytes and back. A frame has one byte for the type of the
 * message, followed by its fields in the order of the code below. Integers take as many bytes as
 * they need. For an append of 100 entries of 200 bytes, encoding takes 13 us and decoding with all
 * checks 9 us. msgpackr 2 takes 37 and 12 us, so no library is needed.
 *
 *  - frames/decode-never-throws: `decode` never throws. It returns only messages that `encode`
 *    could have been given, so the core can trust them. For other bytes it returns null.
 *  - frames/contiguous-entries: The entries of an append follow `previousIndex` without gaps. Their
 *    indices are not sent, so none can be wrong.
 *  - frames/no-shared-memory: A decoded message shares no memory with the socket that it came from.
 */

import * as z from 'zod/mini';
import { unreachable } from '../../core/base/assert.ts';
import { ByteReader } from '../../core/base/byte-reader.ts';
import { ByteWriter, INTEGER_BYTES_MAX } from '../../core/base/byte-writer.ts';
import { isName, isReplicaId } from '../../core/base/ids.ts';
import { boundedString, maxItems } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { SERVER_ADDRESS_FORM, SERVER_ADDRESS_LENGTH } from '../../core/base/urls.ts';
import { REPLICA_ROLES } from '../../core/model/views/replicas.ts';
import {
  decodeMembership,
  encodeMembership,
  type Membership,
  REPLICAS_MAX,
  VOTERS_MAX,
  votersOf,
} from '../../core/raft/membership.ts';
import type {
  PeerMessage,
  RaftEntry,
  RaftMessage,
  SnapshotMetadata,
} from '../../core/raft/messages.ts';

type Message<T extends RaftMessage['type']> = Extract<RaftMessage, { type: T }>;

/** A type is sent as its position in this list, so add new types at the end. */
const TYPES = [
  'voteRequest',
  'voteResponse',
  'append',
  'appendResponse',
  'snapshotPiece',
  'snapshotResponse',
  'timeoutNow',
  'readRequest',
  'readResponse',
  'reportRequest',
  'report',
  'membership',
] as const satisfies readonly PeerMessage['type'][];
const ENTRY_KINDS = ['data', 'membership', 'blank'] as const satisfies readonly RaftEntry['kind'][];

const UTF8 = new TextDecoder('utf-8', { fatal: true });
/** An upper bound for the fixed-size fields of any message. */
const FIELDS_BYTES = 128;
const ENTRY_FIELDS_BYTES = 1 + 2 * INTEGER_BYTES_MAX;

const membershipSchema = z
  .array(
    z.object({
      id: z.string().check(z.refine(isReplicaId)),
      name: z.string().check(z.refine(isName)),
      url: boundedString(SERVER_ADDRESS_LENGTH).check(z.regex(SERVER_ADDRESS_FORM)),
      role: z.enum(REPLICA_ROLES),
    }),
  )
  .check(
    maxItems(REPLICAS_MAX),
    z.refine(
      (list) => list.every(({ id }, at) => at === 0 || id > (list[at - 1]?.id ?? '')),
      'must be sorted by id',
    ),
    z.refine((list) => votersOf(list).length > 0 && votersOf(list).length <= VOTERS_MAX),
  );

export function encodeFrame(message: PeerMessage): Uint8Array {
  const membership = membershipBytes(message);
  const writer = new ByteWriter(
    Buffer.allocUnsafe(FIELDS_BYTES + contentBytes(message) + (membership?.length ?? 0)),
  );
  writer.byte(TYPES.indexOf(message.type));
  writer.integer(message.term);
  switch (message.type) {
    case 'voteRequest':
      writer.byte(flags(message.pre, message.transfer));
      writer.integer(message.lastIndex);
      writer.integer(message.lastTerm);
      break;
    case 'voteResponse':
      writer.byte(
        flags(message.pre, message.granted, message.leader !== null, message.attachment !== null),
      );
      if (message.leader !== null) writer.bytes(Buffer.from(message.leader));
      if (message.attachment !== null) writer.bytes(message.attachment);
      break;
    case 'append':
      writeAppend(writer, message);
      break;
    case 'appendResponse':
      writer.byte(flags(message.success));
      for (const value of [message.previousIndex, message.index, message.hintTerm, message.round])
        writer.integer(value);
      writer.milliseconds(message.sentAtMs);
      break;
    case 'snapshotPiece':
      for (const value of [
        message.head.index,
        message.head.term,
        message.head.bytes,
        message.piece,
      ])
        writer.integer(value);
      writer.bytes(membership ?? new Uint8Array(0));
      writer.bytes(message.data);
      break;
    case 'snapshotResponse':
      writer.integer(message.snapshotIndex);
      writer.integer(message.piece);
      break;
    case 'timeoutNow':
      break;
    case 'readRequest':
      writer.integer(message.read);
      break;
    case 'readResponse':
      writer.byte(flags(message.index !== null));
      writer.integer(message.read);
      if (message.index !== null) writer.integer(message.index);
      break;
    case 'reportRequest':
      break;
    case 'report':
      writer.bytes(message.attachment);
      break;
    case 'membership':
      writer.integer(message.version);
      writer.bytes(membership ?? new Uint8Array(0));
      break;
    default:
      unreachable(message);
  }
  return writer.done();
}

/** Decodes a frame. Returns null if it is not a valid message. */
export function decodeFrame(frame: Uint8Array): PeerMessage | null {
  if (frame.length > limits.peerFrameBytes) return null;
  // Copy the frame, so that a small entry does not keep the socket's whole buffer in memory
  // (frames/no-shared-memory).
  const reader = new ByteReader(new Uint8Array(frame));
  const type = TYPES[reader.byte()];
  if (type === undefined) return null;
  const message = readMessage(reader, type, reader.integer());
  return reader.isDone ? message : null;
}

function membershipBytes(message: PeerMessage): Uint8Array | null {
  if (message.type === 'snapshotPiece') return encodeMembership(message.head.membership);
  return message.type === 'membership' ? encodeMembership(message.members) : null;
}

function contentBytes(message: PeerMessage): number {
  switch (message.type) {
    case 'append':
      return message.entries.reduce((sum, { data }) => sum + data.length + ENTRY_FIELDS_BYTES, 0);
    case 'snapshotPiece':
      return message.data.length;
    case 'voteResponse':
      return (message.attachment?.length ?? 0) + 3 * (message.leader?.length ?? 0);
    case 'report':
      return message.attachment.length;
    default:
      return 0;
  }
}

function writeAppend(writer: ByteWriter, message: Message<'append'>): void {
  writer.byte(flags(message.quiesce));
  for (const value of [message.previousIndex, message.previousTerm, message.commit, message.round])
    writer.integer(value);
  writer.milliseconds(message.sentAtMs);
  writer.milliseconds(message.electionTimeoutMs);
  writer.integer(message.entries.length);
  for (const { term, kind, data } of message.entries) {
    writer.integer(term);
    writer.byte(ENTRY_KINDS.indexOf(kind));
    writer.bytes(data);
  }
}

function readMessage(reader: ByteReader, type: PeerMessage['type'], term: number): PeerMessage {
  switch (type) {
    case 'voteRequest': {
      const [pre, transfer] = readFlags(reader, 2);
      return {
        type,
        term,
        pre,
        transfer,
        lastIndex: reader.integer(),
        lastTerm: reader.integer(term),
      };
    }
    case 'voteResponse':
      return readVoteResponse(reader, term);
    case 'append':
      return readAppend(reader, term);
    case 'appendResponse':
      return readAppendResponse(reader, term);
    case 'snapshotPiece':
      return readSnapshotPiece(reader, term);
    case 'snapshotResponse':
      return { type, term, snapshotIndex: reader.integer(), piece: reader.integer() };
    case 'timeoutNow':
      return { type, term };
    case 'readRequest':
      return { type, term, read: reader.integer() };
    case 'readResponse': {
      const [hasIndex] = readFlags(reader, 1);
      return { type, term, read: reader.integer(), index: hasIndex ? reader.integer() : null };
    }
    case 'reportRequest':
      return { type, term };
    case 'report':
      return { type, term, attachment: reader.bytes(limits.peerAttachmentBytes) };
    case 'membership': {
      const version = reader.integer();
      const members = readMembership(reader.bytes(limits.peerMembershipBytes));
      if (members === null) reader.fail();
      return { type, term, version, members: members ?? [] };
    }
    default:
      return unreachable(type);
  }
}

function readVoteResponse(reader: ByteReader, term: number): Message<'voteResponse'> {
  const [pre, granted, hasLeader, hasAttachment] = readFlags(reader, 4);
  const leader = hasLeader ? readText(reader, 32) : null;
  if (leader !== null && !isReplicaId(leader)) reader.fail();
  return {
    type: 'voteResponse',
    term,
    pre,
    granted,
    leader,
    attachment: hasAttachment ? reader.bytes(limits.peerAttachmentBytes) : null,
  };
}

function readAppendResponse(reader: ByteReader, term: number): Message<'appendResponse'> {
  const [success] = readFlags(reader, 1);
  const [previousIndex, index, hintTerm] = [
    reader.integer(),
    reader.integer(),
    reader.integer(term),
  ];
  return {
    type: 'appendResponse',
    term,
    success,
    previousIndex,
    index,
    hintTerm,
    round: reader.integer(),
    sentAtMs: reader.milliseconds(),
  };
}

function readAppend(reader: ByteReader, term: number): Message<'append'> {
  const [quiesce] = readFlags(reader, 1);
  const previousIndex = reader.integer(Number.MAX_SAFE_INTEGER - limits.logBatchEntries);
  const previousTerm = reader.integer(term);
  const [commit, round] = [reader.integer(), reader.integer()];
  const [sentAtMs, electionTimeoutMs] = [reader.milliseconds(), reader.milliseconds()];
  const count = reader.integer(limits.logBatchEntries);
  const entries: RaftEntry[] = [];
  let entryTerm = previousTerm;
  for (let at = 0; at < count && !reader.isBad; at += 1) {
    const before = entryTerm;
    entryTerm = reader.integer(term);
    const kind = ENTRY_KINDS[reader.byte()];
    const data = reader.bytes(limits.logEntryBytes);
    // Terms never decrease along a log, and no entry has a higher term than its leader.
    const isWrong =
      kind === undefined ||
      entryTerm < before ||
      (kind === 'membership' && readMembership(data) === null);
    if (isWrong) reader.fail();
    else entries.push({ index: previousIndex + 1 + at, term: entryTerm, kind, data });
  }
  return {
    type: 'append',
    term,
    previousIndex,
    previousTerm,
    entries,
    commit,
    round,
    sentAtMs,
    electionTimeoutMs,
    quiesce,
  };
}

function readSnapshotPiece(reader: ByteReader, term: number): Message<'snapshotPiece'> {
  const [index, headTerm, bytes, piece] = [
    reader.integer(),
    reader.integer(term),
    reader.integer(),
    reader.integer(),
  ];
  const membership = readMembership(reader.bytes(limits.peerMembershipBytes));
  const data = reader.bytes(limits.snapshotPieceBytes);
  // Only the last piece may be shorter.
  const offset = piece * limits.snapshotPieceBytes;
  const isWhole = data.length === Math.min(limits.snapshotPieceBytes, bytes - offset);
  if (index === 0 || membership === null || !isWhole || (data.length === 0 && piece > 0))
    reader.fail();
  const head: SnapshotMetadata = { index, term: headTerm, membership: membership ?? [], bytes };
  return { type: 'snapshotPiece', term, head, piece, data };
}

function readMembership(data: Uint8Array): Membership | null {
  if (data.length > limits.peerMembershipBytes) return null;
  try {
    const { success, data: membership } = membershipSchema.safeParse(decodeMembership(data));
    return success ? membership : null;
  } catch {
    return null; // invalid JSON
  }
}

function flags(...values: readonly boolean[]): number {
  return values.reduce((sum, value, at) => sum | (value ? 1 << at : 0), 0);
}

type Flags = readonly [boolean, boolean, boolean, boolean];

function readFlags(reader: ByteReader, count: number): Flags {
  const value = reader.byte();
  if (value >= 1 << count) reader.fail();
  return [(value & 1) !== 0, (value & 2) !== 0, (value & 4) !== 0, (value & 8) !== 0];
}

function readText(reader: ByteReader, max: number): string {
  try {
    return UTF8.decode(reader.bytes(max));
  } catch {
    reader.fail();
    return '';
  }
}
