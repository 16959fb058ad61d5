/**
 * The replicated log of an orchestrator. The adapters are Raft, etcd and a log in memory. The
 * conformance suite is test/conformance/log.ts.
 *
 * Every adapter guarantees:
 *  - log/durable-and-ordered: An entry is delivered only after it is durable. Every replica
 *    receives the same entries, with the same indices, in the same order, without a gap.
 *  - log/at-most-once: A proposal is delivered at most once. The proposer receives its entry (with
 *    `proposal`) or a call of `dropped`. After a crash, or a drop with the fate `unknown`, it may
 *    have been delivered or not.
 *  - log/snapshot-first: After `open`, the snapshot is delivered first if there is one
 *    (`restored`), then the entries after it, then `ready`. A replica that is too far behind
 *    receives a newer snapshot later.
 *  - log/no-nested-callbacks: Callbacks never nest: a proposal that is made in a callback is
 *    delivered after it.
 *  - log/no-idle-writes: Without proposals, nothing is written to the disk.
 */
import type { Leadership, ProposalFate } from '../core/model/messages/leadership.ts';

export interface LogEntry {
  /**
   * Increases with each entry. Gaps correspond to the log's internal entries, which are not
   * delivered.
   */
  readonly index: number;
  readonly data: Uint8Array;
  /** The number of the proposal, if this process proposed the entry. */
  readonly proposal?: number;
}

export interface LogListener {
  restored(snapshot: Uint8Array, index: number): void;
  committed(entries: readonly LogEntry[]): void;
  /** All committed entries have been delivered. Called again whenever the leadership changes. */
  ready(leadership: Leadership): void;
  /**
   * Called when the log abandons a proposal. If `fate` is `never`, no replica will receive it. If
   * it is `unknown`, replicas may still receive it, but the proposer is not told the outcome.
   */
  dropped(proposal: number, reason: string, fate: ProposalFate): void;
  /**
   * The log cannot continue, for example because the disk is full. `error` is a `CodedError`, which
   * the process should report before it exits. No acknowledged entry is lost. Pending proposals get
   * no response, and as after a crash, they may be in the log at the next `open`.
   */
  failed(error: Error): void;
}

export interface Log {
  /**
   * Delivers the stored entries. Rejects with a `CodedError` if the log is locked, damaged,
   * read-only or in a newer format.
   */
  open(listener: LogListener): Promise<void>;
  /**
   * Proposes an entry. Never throws, because the outcome goes to the listener. `proposal` must be
   * unique within this process. `data` must not exceed `limits.logEntryBytes` or be modified
   * afterwards.
   */
  propose(proposal: number, data: Uint8Array): void;
  /**
   * Replaces the entries up to `index` with a snapshot of the state at that index. The entry at
   * `index` must already have been delivered.
   */
  compact(snapshot: Uint8Array, index: number): Promise<void>;
  /** Warns that requests of this total size are about to block the event loop (ADR 0010). */
  expectWork?(bytes: number): void;
  /** Finishes the write in progress, drops the waiting proposals, and then resolves. */
  close(): Promise<void>;
}
