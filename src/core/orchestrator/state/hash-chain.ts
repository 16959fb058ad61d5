/**
 * A chain of records, for decisions and for the audit trail. The hash of a record covers its
 * content and the hash of the record before (Haber and Stornetta, How to time-stamp a digital
 * document, section 5.1). To change one record, all later ones would have to be changed too, and
 * others know the newest one. decision-chain.ts has the invariants.
 */
import { must } from '../../base/assert.ts';
import type { ChainLink, ChainVerdict } from '../../model/views/decisions.ts';

/**
 * Returns the sha256 of a string in hex. The function is passed in, because the core has no
 * cryptography.
 */
export type Hash = (text: string) => string;

/**
 * A record is kept as a string, because thousands of records as objects would dominate the garbage
 * collector's work.
 */
export interface SealedRecord {
  /** The canonical text of the record, with its number and the hash of the record before. */
  readonly text: string;
  readonly hash: string;
}

export interface ChainEnds {
  /** The number and hash of the record that precedes the oldest stored one. */
  readonly anchor: ChainLink;
  readonly tip: ChainLink;
  /**
   * The number of a record whose hash differs from the one that a later log entry states for it, or
   * null if there is none (decisions/entry-names-tip).
   */
  readonly disputed: number | null;
}

export class HashChain {
  readonly #hash: Hash;
  /** The records by number. */
  readonly #records = new Map<number, SealedRecord>();
  #anchor: ChainLink = { number: 0, hash: '' };
  #tip: ChainLink = { number: 0, hash: '' };
  #disputed: number | null = null;

  constructor(hash: Hash) {
    this.#hash = hash;
  }

  get tip(): ChainLink {
    return this.#tip;
  }

  get ends(): ChainEnds {
    return { anchor: this.#anchor, tip: this.#tip, disputed: this.#disputed };
  }

  get length(): number {
    return this.#records.size;
  }

  /** Starts the chain from `seed` (decisions/no-gaps). */
  begin(seed: string): void {
    this.#anchor = this.#tip = { number: 0, hash: this.#hash(seed) };
  }

  append(textOf: (number: number, before: string) => string): SealedRecord {
    const number = this.#tip.number + 1;
    const text = textOf(number, this.#tip.hash);
    const sealed = { text, hash: this.#hash(text) };
    this.#tip = { number, hash: sealed.hash };
    this.#records.set(this.#anchor.number + this.length + 1, sealed);
    return sealed;
  }

  dropOldest(): SealedRecord {
    const number = this.#anchor.number + 1;
    const oldest = must(this.#records.get(number), 'the oldest record');
    this.#records.delete(number);
    this.#anchor = { number, hash: oldest.hash };
    return oldest;
  }

  /**
   * Compares `link` with the stored chain (decisions/entry-names-tip). An old link that is no
   * longer stored cannot be compared.
   */
  witness(link: ChainLink): void {
    const known = link.number === this.#anchor.number ? this.#anchor : this.at(link.number);
    if (known && known.hash !== link.hash) this.#disputed ??= link.number;
    if (link.number > this.#tip.number) this.#disputed ??= link.number;
  }

  at(number: number): SealedRecord | undefined {
    return this.#records.get(number);
  }

  /** All stored records, oldest first. */
  all(): SealedRecord[] {
    return [...this.#records.values()];
  }

  restore({ anchor, disputed, tip }: ChainEnds, records: readonly SealedRecord[]): void {
    this.#anchor = anchor;
    this.#tip = tip;
    this.#disputed = disputed;
    this.#records.clear();
    for (const sealed of records) this.#records.set(anchor.number + this.length + 1, sealed);
  }
}

/** A record with the links that its text contains. */
export interface LinkedRecord extends SealedRecord {
  readonly number: number;
  readonly before: string;
}

/** Computes all hashes again and returns the first record that does not match. */
export function findChainProblem(
  { anchor, tip, disputed }: ChainEnds,
  records: readonly LinkedRecord[],
  seed: string,
  hash: Hash,
): ChainVerdict['problem'] {
  if (anchor.number === 0 && anchor.hash !== hash(seed))
    return { number: 1, what: 'does not begin with the epoch hash' };
  let last = anchor;
  for (const record of records) {
    const number = last.number + 1;
    if (record.number !== number)
      return { number, what: `is missing: the next record is ${record.number}` };
    if (hash(record.text) !== record.hash)
      return { number, what: 'does not match its hash: it was changed' };
    if (record.before !== last.hash)
      return { number, what: 'does not chain to the previous record' };
    last = record;
  }
  if (last.number < tip.number)
    return { number: last.number + 1, what: `is missing: there were ${tip.number}` };
  if (last.number !== tip.number || last.hash !== tip.hash)
    return { number: last.number, what: 'does not match the hash of the newest record' };
  if (disputed === null) return null;
  return {
    number: disputed,
    what: 'does not match the hash in a later log entry: the log was altered',
  };
}
