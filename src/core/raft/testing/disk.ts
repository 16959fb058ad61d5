/**
 * The disk of a simulated replica. Its writes become durable one after the other, each as a whole,
 * as a storage with checksums guarantees it (src/ports/raft-storage.ts,
 * raft-storage/durable-in-order and raft-storage/intact-after-load).
 *
 * A crash loses writes that were not synced. The first few of them may have reached the disk, and
 * the next one may be torn: some of its bytes are wrong. Its checksum shows that when the disk is
 * read, and the write is ignored. If a record was durable and has rotted, the checksum shows that
 * as well, and the disk refuses to load.
 */
import { assert } from '../../base/assert.ts';
import { chance, flipped, integerBetween, type Random } from '../../base/prng.ts';
import type { HardState, RestoredReplica } from '../contract.ts';
import { piecesOf, type RaftEntry, type SnapshotMetadata } from '../messages.ts';

export interface SimulatedSnapshot {
  readonly head: SnapshotMetadata;
  readonly content: Uint8Array;
}

/** The changes of one write. */
export interface DiskWrite {
  readonly hard?: HardState | null;
  readonly entries?: readonly RaftEntry[];
  readonly piece?: { readonly number: number; readonly data: Uint8Array };
  /** The received pieces become the snapshot. */
  readonly adopt?: SnapshotMetadata;
  readonly snapshot?: SimulatedSnapshot & { readonly keepFromIndex: number };
}

interface ChecksummedRecord<T> {
  readonly value: T;
  readonly checksum: number;
}

/** A durable record does not match its checksum. No replica may start from this disk. */
export class DamagedDisk extends Error {
  override readonly name = 'DamagedDisk';
}

export class Disk {
  hard: HardState = { term: 0, votedFor: null, commit: 0 };
  snapshot: SimulatedSnapshot | null = null;
  #firstIndex = 1;
  #entries: ChecksummedRecord<RaftEntry>[] = [];
  #pieces: Uint8Array[] = [];
  #pending: DiskWrite[] = [];
  /** The write that a crash interrupted. */
  #torn: ChecksummedRecord<DiskWrite> | null = null;
  writes = 0;

  get lastIndex(): number {
    return this.#firstIndex + this.#entries.length - 1;
  }

  /** Null if the disk does not hold the entry, or only in its snapshot. */
  termAt(index: number): number | null {
    return this.#entries[index - this.#firstIndex]?.value.term ?? null;
  }

  /** The term of the entry before `index`, which may be the last one of the snapshot. */
  termBefore(index: number): number {
    return (
      this.termAt(index - 1) ??
      (this.snapshot?.head.index === index - 1 ? this.snapshot.head.term : 0)
    );
  }

  begin(change: DiskWrite): void {
    this.#pending.push(change);
  }

  /** The oldest write in progress becomes durable. */
  end(): void {
    const change = this.#pending.shift();
    assert(change, 'a write that ends has begun');
    this.#apply(change);
    this.writes += 1;
  }

  /** Returns whether a write was torn. */
  crash(random: Random, tearRate: number): boolean {
    const survivors = integerBetween(random, 0, this.#pending.length);
    const lost = this.#pending.splice(0);
    for (const change of lost.splice(0, survivors)) this.#apply(change);
    const [next] = lost;
    const torn = next !== undefined && chance(random, tearRate) ? damaged(next, random) : null;
    this.#torn = next && torn ? { value: torn, checksum: sumOfWrite(next) } : null;
    return torn !== null;
  }

  /** Changes one byte of one entry. Returns false if there is no entry. */
  rot(random: Random): boolean {
    if (this.#entries.length === 0) return false;
    const at = integerBetween(random, 0, this.#entries.length - 1);
    const { value, checksum } = this.#entries[at] as ChecksummedRecord<RaftEntry>;
    this.#entries[at] = { value: { ...value, data: flipped(value.data, random) }, checksum };
    return true;
  }

  /** Reads the disk for a process that starts. */
  load(): RestoredReplica {
    const torn = this.#torn;
    this.#torn = null;
    this.#pieces = [];
    if (torn && sumOfWrite(torn.value) === torn.checksum) this.#apply(torn.value);
    for (const { value, checksum } of this.#entries)
      if (sumOf(value) !== checksum)
        throw new DamagedDisk(`entry ${value.index} does not match its checksum`);
    const base = this.snapshot?.head.index ?? 0;
    const entries = this.#entries.map(({ value }) => value).filter(({ index }) => index > base);
    return { hard: this.hard, snapshot: this.snapshot?.head ?? null, entries };
  }

  #apply({ hard, entries, piece, adopt, snapshot }: DiskWrite): void {
    if (hard) this.hard = hard;
    const [first] = entries ?? [];
    if (entries && first) {
      this.#entries.length = Math.min(this.#entries.length, first.index - this.#firstIndex);
      for (const value of entries) this.#entries.push({ value, checksum: sumOf(value) });
    }
    if (piece) {
      if (piece.number === 0) this.#pieces = [];
      this.#pieces[piece.number] = piece.data;
    }
    if (adopt) this.#adopt(adopt);
    if (snapshot && snapshot.head.index > (this.snapshot?.head.index ?? 0)) {
      this.snapshot = snapshot;
      const keepFromIndex = Math.min(snapshot.keepFromIndex, snapshot.head.index + 1);
      if (keepFromIndex > this.#firstIndex) this.#keepFrom(keepFromIndex);
    }
  }

  #keepFrom(index: number): void {
    this.#entries = this.#entries.slice(index - this.#firstIndex);
    this.#firstIndex = index;
  }

  #adopt(head: SnapshotMetadata): void {
    const bytes = this.#pieces.reduce((sum, { length }) => sum + length, 0);
    assert(
      this.#pieces.length === piecesOf(head) && bytes === head.bytes,
      'a snapshot is adopted only with all its pieces',
    );
    const content = new Uint8Array(bytes);
    let at = 0;
    for (const piece of this.#pieces) {
      content.set(piece, at);
      at += piece.length;
    }
    this.snapshot = { head, content };
    this.#pieces = [];
    this.#entries = [];
    this.#firstIndex = head.index + 1;
  }
}

/** FNV-1a. It only has to detect a changed byte. */
function sumOf({ index, term, kind, data }: RaftEntry): number {
  let sum = 0x811c9dc5;
  for (const byte of data) sum = Math.imul(sum ^ byte, 0x01000193);
  for (const number of [index, term, kind.length]) sum = Math.imul(sum ^ number, 0x01000193);
  return sum;
}

function sumOfWrite({ hard, entries, piece, adopt, snapshot }: DiskWrite): number {
  let sum = 0x811c9dc5;
  const mix = (number: number): void => {
    sum = Math.imul(sum ^ number, 0x01000193);
  };
  if (hard)
    for (const character of `${hard.term} ${hard.votedFor} ${hard.commit}`)
      mix(character.charCodeAt(0));
  for (const entry of entries ?? []) mix(sumOf(entry));
  for (const byte of piece?.data ?? []) mix(byte);
  mix(adopt?.index ?? 0);
  for (const byte of snapshot?.content ?? []) mix(byte);
  return sum;
}

/** The write with a wrong byte, as a power cut may leave it. Null if it is too small to tear. */
function damaged(change: DiskWrite, random: Random): DiskWrite | null {
  const { hard, entries, piece, snapshot } = change;
  const last = entries?.at(-1);
  if (entries && last)
    return {
      ...change,
      entries: [...entries.slice(0, -1), { ...last, data: flipped(last.data, random) }],
    };
  if (piece) return { ...change, piece: { ...piece, data: flipped(piece.data, random) } };
  if (snapshot)
    return { ...change, snapshot: { ...snapshot, content: flipped(snapshot.content, random) } };
  return hard ? { ...change, hard: { ...hard, votedFor: `${hard.votedFor}?` } } : null;
}
