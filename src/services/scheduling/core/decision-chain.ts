/**
 * The chain of decision records. `apply` adds the records, so they are part of the replicated state
 * and equal on every replica. hash-chain.ts links them.
 *
 * Invariants (`verifyChain` checks them, in simulation after every entry):
 *  - decisions/no-gaps: The numbers have no gap. Number 1 follows the hash of the epoch.
 *  - decisions/chained-hashes: The hash of a record covers its content and the record before.
 *  - decisions/same-on-replicas: Every replica, and every replay of the log, has the same chain.
 *  - decisions/entry-names-tip: Each round of decisions names the end of the chain. So a log with
 *    an altered round contradicts the later rounds.
 */

import { convertLazily } from '../../../core/base/json-texts.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type {
  ChainLink,
  ChainVerdict,
  DecisionRecord,
  ModuleFacts,
  PlacementFacts,
} from '../../../core/model/views/decisions.ts';
import {
  type ChainEnds,
  findChainProblem,
  type Hash,
  HashChain,
  type SealedRecord,
} from '../../../core/orchestrator/state/hash-chain.ts';

/** The chain as it is stored in a snapshot. */
export interface StoredChain extends ChainEnds {
  readonly records: readonly DecisionRecord[];
}

type Content = Omit<DecisionRecord, 'number' | 'before' | 'hash'>;

export class DecisionChain {
  readonly #hash: Hash;
  readonly #chain: HashChain;

  constructor(hash: Hash) {
    this.#hash = hash;
    this.#chain = new HashChain(hash);
  }

  get tip(): ChainLink {
    return this.#chain.tip;
  }

  /** Starts the chain from the epoch (decisions/no-gaps). */
  begin(epoch: string): void {
    this.#chain.begin(epoch);
  }

  append(content: Content): void {
    this.#chain.append((number, before) => canonicalText(content, number, before));
    while (this.#chain.length > limits.decisionRecords) this.#chain.dropOldest();
  }

  /** Records the chain link that a round of decisions names (decisions/entry-names-tip). */
  witness(link: ChainLink): void {
    this.#chain.witness(link);
  }

  record(number: number): DecisionRecord | undefined {
    const sealed = this.#chain.at(number);
    return sealed && recordOf(sealed);
  }

  /** Lists records oldest first. Without `after`, returns the newest ones. */
  list(limit: number, after?: number): readonly DecisionRecord[] {
    const { ends, length } = this.#chain;
    const from = Math.max(0, after === undefined ? length - limit : after - ends.anchor.number);
    return this.#chain
      .all()
      .slice(from, from + limit)
      .map(recordOf);
  }

  verify(epoch: string): ChainVerdict {
    const records = this.#chain.all().map(recordOf);
    return verifyChain({ ...this.#chain.ends, records }, epoch, this.#hash);
  }

  toJSON(): ChainEnds & { readonly records: readonly unknown[] } {
    return { ...this.#chain.ends, records: convertLazily(this.#chain.all(), recordOf) };
  }

  restore(kept: StoredChain): void {
    this.#chain.restore(kept, kept.records.map(linkedOf));
  }
}

/** Computes all hashes again and returns the first record that does not match. */
export function verifyChain(stored: StoredChain, epoch: string, hash: Hash): ChainVerdict {
  const { anchor, records, tip } = stored;
  const problem = findChainProblem(stored, records.map(linkedOf), epoch, hash);
  return { ok: problem === null, records: records.length, anchor, tip, problem };
}

function linkedOf(record: DecisionRecord) {
  const { before, hash, number } = record;
  return { number, before, hash, text: canonicalText(record, number, before) };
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
        // Has at most one element, and is omitted if no policy module was involved, so that the
        // hashes of such records do not change.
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
 * Serialises a record for hashing. It uses a list, with reasons sorted by name, so that the result
 * does not depend on key order.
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
