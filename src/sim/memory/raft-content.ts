/**
 * The content of a Raft replica on a simulated disk (raft-storage.ts). Every record has a checksum.
 * The functions here corrupt records in the ways that a real disk can.
 */
import { crc32 } from 'node:zlib';
import { flipped, pick, type Random } from '../../core/base/prng.ts';
import type { HardState } from '../../core/raft/contract.ts';
import type { RaftEntry, SnapshotMetadata } from '../../core/raft/messages.ts';

export interface RaftContent {
  hard: Checksummed<HardState>;
  snapshot: Checksummed<StoredRaftSnapshot> | null;
  firstIndex: number;
  entries: readonly Checksummed<RaftEntry>[];
}

export interface Checksummed<T> {
  readonly value: T;
  readonly checksum: number;
}

interface StoredRaftSnapshot {
  readonly head: SnapshotMetadata;
  readonly content: Uint8Array;
}

export const NO_RAFT: RaftContent = {
  hard: sealHard({ term: 0, votedFor: null, commit: 0 }),
  snapshot: null,
  firstIndex: 1,
  entries: [],
};

export function sealHard(value: HardState): Checksummed<HardState> {
  return { value, checksum: sumOfHard(value) };
}

export function sealEntry(entry: RaftEntry): Checksummed<RaftEntry> {
  const value = { ...entry, data: new Uint8Array(entry.data) };
  return { value, checksum: sumOfEntry(value) };
}

export function sealSnapshot(value: StoredRaftSnapshot): Checksummed<StoredRaftSnapshot> {
  return { value, checksum: sumOfSnapshot(value) };
}

/** Describes the first record with a wrong checksum; null if there is none. */
export function damagedRecord({ hard, snapshot, firstIndex, entries }: RaftContent): string | null {
  if (hard.checksum !== sumOfHard(hard.value))
    return 'the record of its term does not match its checksum';
  if (snapshot && snapshot.checksum !== sumOfSnapshot(snapshot.value))
    return 'its snapshot does not match its checksum';
  for (const [at, { value, checksum }] of entries.entries()) {
    if (value.index !== firstIndex + at) return `entry ${firstIndex + at} is missing`;
    if (checksum !== sumOfEntry(value)) return `entry ${value.index} does not match its checksum`;
  }
  return null;
}

/**
 * Damages a record that differs from `before`, as a power cut during the write does. Returns false
 * if nothing differs.
 */
export function tear(content: RaftContent, before: RaftContent, random: Random): boolean {
  const last = content.entries.at(-1);
  if (content.snapshot && content.snapshot !== before.snapshot) {
    const { value, checksum } = content.snapshot;
    content.snapshot = { value: { ...value, content: flipped(value.content, random) }, checksum };
  } else if (last && content.entries !== before.entries)
    content.entries = [...content.entries.slice(0, -1), damagedEntry(last, random)];
  else if (content.hard !== before.hard) {
    const { value, checksum } = content.hard;
    content.hard = { value: { ...value, votedFor: `${value.votedFor}?` }, checksum };
  } else return false;
  return true;
}

/** Damages a record that is already durable. Returns false if there is none. */
export function rot(content: RaftContent, random: Random): boolean {
  if (content.entries.length === 0) return false;
  const victim = pick(random, content.entries);
  content.entries = content.entries.map((stored) =>
    stored === victim ? damagedEntry(stored, random) : stored,
  );
  return true;
}

function damagedEntry(
  { value, checksum }: Checksummed<RaftEntry>,
  random: Random,
): Checksummed<RaftEntry> {
  return { value: { ...value, data: flipped(value.data, random) }, checksum };
}

function sumOfEntry({ index, term, kind, data }: RaftEntry): number {
  return crc32(data, crc32(`${index} ${term} ${kind}`));
}

function sumOfHard({ term, votedFor, commit }: HardState): number {
  return crc32(`${term} ${votedFor} ${commit}`);
}

function sumOfSnapshot({ head, content }: StoredRaftSnapshot): number {
  return crc32(
    content,
    crc32(`${head.index} ${head.term} ${head.bytes} ${JSON.stringify(head.membership)}`),
  );
}
