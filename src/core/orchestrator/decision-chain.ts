/**
 * The chain of decision records. `apply` adds the records, so they are part of the replicated state
 * and equal on every replica. The hash of a record covers its content and the hash of the record
 * before (Haber and Stornetta, How to time-stamp a digital document, section 5.1). To change one
 * record, all later ones would have to be changed too, and others know the newest one.
 *
 * Invariants (`verifyChain` checks them, in simulation after every entry):
 *  D1. The numbers have no gap. Number 1 follows the hash of the epoch.
 *  D2. The hash of a record covers its content and the record before.
 *  D3. Every replica, and every replay of the log, has the same chain.
 *  D4. Each round of decisions names the end of the chain. So a log with an altered round
 *      contradicts the later rounds.
 */

import { limits } from '../base/limits.ts';
import { RingBuffer } from '../base/ring-buffer.ts';
import type {
  ChainLink,
  ChainVerdict,
  DecisionRecord,
  ModuleFacts,
  PlacementFacts,
} from '../model/decisions.ts';

/** Returns the sha256 of a text in hex. It is an argument, because the core has no cryptography. */
export type Hash = (text: string) => string;

/** The chain as it is stored in a snapshot. */
export interface StoredChain {
  /** The link that the oldest stored record follows. */
  readonly anchor: ChainLink;
  readonly tip: ChainLink;
  readonly records: readonly DecisionRecord[];
  /** The number of a record that a later round has seen with another hash (D4). */
  readonly disputed: number | null;
}

type Content = Omit<DecisionRecord, 'number' | 'before' | 'hash'>;

/**
 * A record is kept as text. As objects, thousands of records would be most of the garbage
 * collector's work.
 */
interface SealedRecord {
  /** The canonical text of the record. */
  readonly text: string;
  readonly hash: string;
}

export class DecisionChain {
  readonly #hash: Hash;
  #anchor: ChainLink = { number: 0, hash: '' };
  #tip: ChainLink = { number: 0, hash: '' };
  #records = new RingBuffer<SealedRecord>(limits.decisionRecords);
  #disputed: number | null = null;

  constructor(hash: Hash) {
    this.#hash = hash;
  }

  get tip(): ChainLink {
    return this.#tip;
  }

  /** D1. */
  begin(epoch: string): void {
    this.#anchor = this.#tip = { number: 0, hash: this.#hash(epoch) };
  }

  append(content: Content): void {
    const number = this.#tip.number + 1;
    const before = this.#tip.hash;
    const text = canonicalText(content, number, before);
    const hash = this.#hash(text);
    this.#tip = { number, hash };
    this.#keep({ text, hash });
  }

  #keep(sealed: SealedRecord): void {
    const oldest = this.#records.push(sealed);
    if (oldest) this.#anchor = { number: this.#anchor.number + 1, hash: oldest.hash };
  }

  /** D4. An old link that is no longer stored cannot be compared. */
  witness(link: ChainLink): void {
    const known =
      link.number === this.#anchor.number
        ? this.#anchor
        : this.#records.at(link.number - this.#anchor.number - 1);
    if (known && known.hash !== link.hash) this.#disputed ??= link.number;
    if (link.number > this.#tip.number) this.#disputed ??= link.number;
  }

  record(number: number): DecisionRecord | undefined {
    const sealed = this.#records.at(number - this.#anchor.number - 1);
    return sealed && recordOf(sealed);
  }

  /** The oldest first. Without `after`, the newest ones. */
  list(limit: number, after?: number): readonly DecisionRecord[] {
    const from = after === undefined ? this.#records.length - limit : after - this.#anchor.number;
    return this.#records
      .all()
      .slice(Math.max(0, from), Math.max(0, from) + limit)
      .map(recordOf);
  }

  verify(epoch: string): ChainVerdict {
    return verifyChain(this.toJSON(), epoch, this.#hash);
  }

  toJSON(): StoredChain {
    return {
      anchor: this.#anchor,
      tip: this.#tip,
      records: this.#records.all().map(recordOf),
      disputed: this.#disputed,
    };
  }

  restore(kept: StoredChain): void {
    this.#anchor = kept.anchor;
    this.#tip = kept.tip;
    this.#records = new RingBuffer(limits.decisionRecords);
    for (const record of kept.records)
      this.#keep({ text: canonicalText(record, record.number, record.before), hash: record.hash });
    this.#disputed = kept.disputed;
  }
}

/** Computes all hashes again and returns the first record that does not match. */
export function verifyChain(
  { anchor, tip, records, disputed }: StoredChain,
  epoch: string,
  hash: Hash,
): ChainVerdict {
  const verdict = (number: number, what: string): ChainVerdict => ({
    ok: false,
    records: records.length,
    anchor,
    tip,
    problem: { number, what },
  });
  if (anchor.number === 0 && anchor.hash !== hash(epoch))
    return verdict(1, 'does not begin with the hash of the epoch');
  let last = anchor;
  for (const record of records) {
    const number = last.number + 1;
    if (record.number !== number)
      return verdict(number, `is missing: the next one there is ${record.number}`);
    if (hash(canonicalText(record, number, record.before)) !== record.hash)
      return verdict(number, 'does not match its hash: it was changed');
    if (record.before !== last.hash) return verdict(number, 'does not build on the one before it');
    last = record;
  }
  if (last.number < tip.number)
    return verdict(last.number + 1, `is missing: there were ${tip.number}`);
  if (last.number !== tip.number || last.hash !== tip.hash)
    return verdict(last.number, 'is not the one that was the newest');
  if (disputed !== null)
    return verdict(
      disputed,
      'is not what a later round of decisions saw: an entry of the log was altered',
    );
  return { ok: true, records: records.length, anchor, tip, problem: null };
}

type CanonicalRecord = readonly [
  number: number,
  atMs: number,
  cause: DecisionRecord['cause'],
  service: string,
  instance: string,
  replaces: string | null,
  request: string | null,
  seen:
    | readonly [
        policy: PlacementFacts['policy'],
        candidates: readonly (readonly [
          name: string,
          score: number,
          load: number,
          cpuMilli: number,
          memoryBytes: number,
        ])[],
        others: number,
        rejected: readonly (readonly [reason: string, count: number])[],
        // At most one, so that records without a module keep their hashes.
        ...module: (readonly [effect: ModuleFacts['effect'], scores: number[], excluded: number])[],
      ]
    | null,
  choice: string,
  term: number,
  leader: string,
  votes: readonly (readonly [voter: string, load: number])[],
  before: string,
];

/**
 * The hashed text is a list, so it does not depend on the order of keys. Reasons are sorted by
 * name.
 */
function canonicalText(record: Content, number: number, before: string): string {
  const { seen, votes } = record;
  const canonical: CanonicalRecord = [
    number,
    record.atMs,
    record.cause,
    record.service,
    record.instance,
    record.replaces,
    record.request,
    seen && [
      seen.policy,
      seen.candidates.map(({ name, score, load, cpuMilli, memoryBytes }) => [
        name,
        score,
        load,
        cpuMilli,
        memoryBytes,
      ]),
      seen.others,
      Object.entries(seen.rejected).sort(([a], [b]) => (a < b ? -1 : 1)),
      ...(seen.module
        ? [[seen.module.effect, seen.module.scores, seen.module.excluded] as const]
        : []),
    ],
    record.choice,
    record.term,
    record.leader,
    votes.map(({ voter, load }) => [voter, load]),
    before,
  ];
  return JSON.stringify(canonical);
}

function recordOf({ text, hash }: SealedRecord): DecisionRecord {
  const [
    number,
    atMs,
    cause,
    service,
    instance,
    replaces,
    request,
    seen,
    choice,
    term,
    leader,
    votes,
    before,
  ] = JSON.parse(text) as CanonicalRecord;
  return {
    number,
    atMs,
    cause,
    service,
    instance,
    replaces,
    request,
    seen: seen && seenOf(seen),
    choice,
    term,
    leader,
    votes: votes.map(([voter, load]) => ({ voter, load })),
    before,
    hash,
  };
}

function seenOf([policy, candidates, others, rejected, module]: NonNullable<
  CanonicalRecord[7]
>): PlacementFacts {
  return {
    policy,
    candidates: candidates.map(([name, score, load, cpuMilli, memoryBytes]) => ({
      name,
      score,
      load,
      cpuMilli,
      memoryBytes,
    })),
    others,
    rejected: Object.fromEntries(rejected),
    ...(module && { module: { effect: module[0], scores: module[1], excluded: module[2] } }),
  };
}
