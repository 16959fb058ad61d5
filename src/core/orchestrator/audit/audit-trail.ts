/**
 * The audit trail, as a part of the replicated state (ADR 0017). Each user has a separate hash
 * chain, so the oldest records of one user can be dropped without leaving a gap in the records of
 * others.
 *
 * Invariants, in addition to the `decisions/` invariants, which hold for each chain:
 *  - audit/same-on-replicas: Every replica, and every replay of the log, has the same records.
 *  - audit/fair-retention: The records have at most `limits.auditLength` characters. Only the
 *    longest chain loses records, so other users cannot displace a chain that has at most an equal
 *    share.
 *  - audit/recorded-once: A record that has waited for the log is added once, however often it is
 *    sent.
 *  - audit/no-secrets: No record contains a secret (difference.ts).
 */

import { namespaceOfSubject, relativeSubject } from '../../access/audit-subjects.ts';
import { must } from '../../base/assert.ts';
import { minBy } from '../../base/collections/min-by.ts';
import { remember } from '../../base/collections/remember.ts';
import { limits } from '../../base/limits/limits.ts';
import type {
  AuditFilter,
  AuditRecord,
  AuditVerdict,
  PendingAction,
} from '../../model/views/audit.ts';
import type { ChainLink } from '../../model/views/decisions.ts';
import {
  type ChainEnds,
  findChainProblem,
  type Hash,
  HashChain,
  type SealedRecord,
} from '../state/hash-chain.ts';

export type AuditContent = Omit<AuditRecord, 'number' | 'before' | 'hash'>;

/** The newest record of the trail. */
export interface AuditTip extends ChainLink {
  readonly chain: string;
}

export interface StoredAudit {
  readonly count: number;
  /** The name of the chain with the newest record. */
  readonly newest: string;
  readonly chains: readonly (ChainEnds & { name: string; records: readonly SealedRecord[] })[];
  /** For each recent `origin.process`, the number of its last record. */
  readonly origins?: readonly (readonly [string, number])[];
}

interface UserChain {
  readonly links: HashChain;
  /** The total number of characters in the chain's records. */
  length: number;
}

/** The chain that all users beyond `limits.auditChains` share. */
const SHARED_CHAIN = 'other users';

export class AuditTrail {
  readonly #hash: Hash;
  readonly #chains = new Map<string, UserChain>();
  #origins = new Map<string, number>();
  #count = 0;
  #newest = '';
  #length = 0;

  constructor(hash: Hash) {
    this.#hash = hash;
  }

  get tip(): AuditTip | undefined {
    const tip = this.#chains.get(this.#newest)?.links.tip;
    return tip && { chain: this.#newest, number: tip.number, hash: tip.hash };
  }

  /** Whether the record is new (audit/recorded-once). From now on, it is not. */
  admit({ number, process }: PendingAction['origin']): boolean {
    if (number <= (this.#origins.get(process) ?? 0)) return false;
    remember(this.#origins, process, number, limits.auditChains);
    return true;
  }

  append(wanted: string, content: AuditContent, epoch: string, maxLength = Infinity): void {
    const hasCapacity = this.#chains.has(wanted) || this.#chains.size < limits.auditChains;
    this.#newest = hasCapacity ? wanted : SHARED_CHAIN;
    this.#count += 1;
    const chain = this.#chainNamed(this.#newest, epoch);
    const sealed = chain.links.append((link, before) =>
      canonicalText(content, this.#count, link, before),
    );
    this.#grow(chain, lengthOf(sealed));
    while (this.#newest === wanted && chain.length > maxLength)
      this.#grow(chain, -lengthOf(chain.links.dropOldest()));
    while (this.#length > limits.auditLength) {
      const longest = must(
        minBy([...this.#chains.values()], ({ length }) => -length),
        'a chain',
      );
      this.#grow(longest, -lengthOf(longest.links.dropOldest()));
    }
  }

  /**
   * Checks the stored trail against the tip that the leader recorded in a log entry
   * (decisions/entry-names-tip).
   */
  witness(tip: AuditTip, epoch: string): void {
    this.#chainNamed(tip.chain, epoch).links.witness(tip);
  }

  /** The records that match the filter, oldest first. */
  list(filter: AuditFilter): AuditRecord[] {
    const found = [...this.#chains.values()]
      .flatMap(({ links }) => {
        const records: AuditRecord[] = [];
        // Parsing a full trail would block the orchestrator for each poll of a dashboard.
        for (const sealed of filter.after === undefined ? links.all().reverse() : links.all()) {
          if (records.length >= filter.limit) break;
          const record = recordOf(sealed);
          if (matches(record, filter)) records.push(record);
        }
        return records;
      })
      .sort((a, b) => a.number - b.number);
    const from = filter.after === undefined ? Math.max(0, found.length - filter.limit) : 0;
    return found.slice(from, from + filter.limit);
  }

  verify(epoch: string): AuditVerdict {
    const stored = this.toJSON();
    const chains = stored.chains.map(({ anchor, name, records, tip }) => ({
      name,
      records: records.length,
      dropped: anchor.number,
      hash: tip.hash,
    }));
    const problem = findProblem(stored, epoch, this.#hash);
    return { ok: problem === null, chains, problem };
  }

  toJSON(): StoredAudit {
    const chains = [...this.#chains].map(([name, { links }]) => ({
      name,
      ...links.ends,
      records: links.all(),
    }));
    const origins = [...this.#origins];
    return { count: this.#count, newest: this.#newest, chains, ...(origins[0] && { origins }) };
  }

  restore(stored: StoredAudit): void {
    this.#chains.clear();
    this.#length = 0;
    this.#origins = new Map(stored.origins);
    this.#count = stored.count;
    this.#newest = stored.newest;
    for (const { name, records, ...ends } of stored.chains) {
      const chain = this.#chainNamed(name, '');
      chain.links.restore(ends, records);
      for (const sealed of records) this.#grow(chain, lengthOf(sealed));
    }
  }

  #chainNamed(name: string, epoch: string): UserChain {
    const known = this.#chains.get(name);
    if (known) return known;
    const chain = { links: new HashChain(this.#hash), length: 0 };
    chain.links.begin(seedOf(name, epoch));
    this.#chains.set(name, chain);
    return chain;
  }

  #grow(chain: UserChain, length: number): void {
    chain.length += length;
    this.#length += length;
  }
}

function seedOf(chain: string, epoch: string): string {
  return `${epoch}/${chain}`;
}

function lengthOf({ hash, text }: SealedRecord): number {
  return text.length + hash.length;
}

function findProblem({ chains, count }: StoredAudit, epoch: string, hash: Hash): string | null {
  for (const chain of chains) {
    const records = chain.records.map((sealed) => {
      const [number, before] = JSON.parse(sealed.text) as CanonicalAuditRecord;
      return { ...sealed, number, before };
    });
    const problem = findChainProblem(chain, records, seedOf(chain.name, epoch), hash);
    if (problem) return `record ${problem.number} in the chain of ${chain.name} ${problem.what}`;
  }
  const linked = chains.reduce((sum, { tip }) => sum + tip.number, 0);
  return linked === count ? null : `the chains account for ${linked} of ${count} records`;
}

function matches(record: AuditRecord, filter: AuditFilter): boolean {
  const { action, after = 0, namespace, sinceMs = 0, subject, user } = filter;
  const { before = Infinity, untilMs = Infinity } = filter;
  const isOneOf = (wanted: string | undefined, ...values: readonly unknown[]) =>
    wanted === undefined || values.includes(wanted);
  const { name, token } = record.sender;
  const relative = namespace && relativeSubject(record.subject);
  return (
    record.number > after &&
    record.number < before &&
    record.atMs >= sinceMs &&
    record.atMs < untilMs &&
    isOneOf(user, name, name.split(' ', 1)[0], token) &&
    isOneOf(action, record.action) &&
    isOneOf(subject, record.subject, relative, record.subject.split('/', 1)[0]) &&
    isOneOf(namespace, namespaceOfSubject(record.subject))
  );
}

/**
 * The form of an audit record that is hashed. It is an array, so that the hash does not depend on
 * the order of keys.
 */
type CanonicalAuditRecord = readonly [
  link: number,
  before: string,
  number: number,
  atMs: number,
  sender: readonly [name: string, token: string, address: string, ...parents: string[]],
  action: string,
  subject: string,
  changes: readonly (readonly [field: string, before: string | null, after: string | null])[],
  unlisted: number,
];

function canonicalText(
  { action, atMs, changes, sender, subject, unlisted }: AuditContent,
  number: number,
  link: number,
  before: string,
): string {
  const canonical: CanonicalAuditRecord = [
    link,
    before,
    number,
    atMs,
    [sender.name, sender.token ?? '', sender.address ?? '', ...(sender.parents ?? [])],
    action,
    subject,
    changes.map((change) => [change.field, change.before, change.after]),
    unlisted,
  ];
  return JSON.stringify(canonical);
}

function recordOf({ hash, text }: SealedRecord): AuditRecord {
  const [, before, number, atMs, from, action, subject, fields, unlisted] = JSON.parse(
    text,
  ) as CanonicalAuditRecord;
  const [name, token, address, ...parents] = from;
  const sender = {
    name,
    token: token || undefined,
    address: address || undefined,
    parents: parents.length > 0 ? parents : undefined,
  };
  const changes = fields.map(([field, old, after]) => ({ field, before: old, after }));
  return { number, atMs, sender, action, subject, changes, unlisted, before, hash };
}
