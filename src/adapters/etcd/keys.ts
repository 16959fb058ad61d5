/**
 * The keys of a log in etcd, under `tendril/NAME/`. Numbers have a fixed width, so that the order
 * of the keys is the order of the log.
 *
 *   format                       {version, id} as JSON, written once
 *   head                         {index, bytes, nextRecord, oldestRecord} as JSON: the snapshot
 *   leader                       {id, name, process} as JSON, attached to a lease
 *   log/<number>                 a record, see records.ts
 *   snapshot/<index>/<piece>     the snapshot's content, in pieces of limits.snapshotPieceBytes
 *
 * `leader` and `log/` are neighbours in the order of keys, so that one watch covers both and no
 * snapshots.
 */
const WIDTH = 13;
const PIECE_WIDTH = 8;

const digits = (number: number, width: number): string => number.toString(16).padStart(width, '0');

export interface KeyRange {
  readonly key: string;
  /** The end of the key range, exclusive. */
  readonly end: string;
}

export class Keys {
  readonly #prefix: string;
  readonly format: string;
  readonly head: string;
  readonly leader: string;
  readonly all: KeyRange;
  readonly leaderAndRecords: KeyRange;

  constructor(name: string) {
    this.#prefix = `tendril/${name}/`;
    this.format = `${this.#prefix}format`;
    this.head = `${this.#prefix}head`;
    this.leader = `${this.#prefix}leader`;
    // '0' is the character after '/', so this range covers every key with the prefix.
    this.all = { key: this.#prefix, end: `tendril/${name}0` };
    this.leaderAndRecords = { key: this.leader, end: `${this.#prefix}log0` };
  }

  record(number: number): string {
    return `${this.#prefix}log/${digits(number, WIDTH)}`;
  }

  recordsFrom(number: number): KeyRange {
    return { key: this.record(number), end: `${this.#prefix}log0` };
  }

  recordsBefore(number: number): KeyRange {
    return { key: `${this.#prefix}log/`, end: this.record(number) };
  }

  /** Returns the record number in `key`, or null if it is not a record's key. */
  recordNumber(key: string): number | null {
    const start = `${this.#prefix}log/`;
    return key.startsWith(start) && key.length === start.length + WIDTH
      ? Number.parseInt(key.slice(start.length), 16)
      : null;
  }

  piece(index: number, piece: number): string {
    return `${this.#prefix}snapshot/${digits(index, WIDTH)}/${digits(piece, PIECE_WIDTH)}`;
  }

  /** The keys of all snapshots except the one at `index`. */
  otherPieces(index: number): readonly KeyRange[] {
    const start = `${this.#prefix}snapshot/`;
    return [
      { key: start, end: `${start}${digits(index, WIDTH)}/` },
      { key: `${start}${digits(index, WIDTH)}0`, end: `${this.#prefix}snapshot0` },
    ];
  }
}
