/**
 * A leader's view of one follower, as in etcd-io/raft.
 *
 *   probe      unknown where the logs agree: one message at a time
 *   replicate  known: messages follow each other without waiting, up to a limit
 *   snapshot   the follower needs compacted entries: it receives the snapshot, one piece at a time
 */
import { limits } from '../base/limits/limits.ts';
import type { SnapshotMetadata } from './messages.ts';
import { RoundTrip } from './round-trip.ts';

/** The maximum factor by which the response timeout grows when responses are overdue. */
const TIMEOUT_FACTOR_MAX = 64;
/** Messages up to this size are cheap to resend, even on a poor link. */
const CHEAP_BYTES = 4_096;
/**
 * A follower is considered to be making progress if it acknowledged something new within this time.
 * Even a slow SD card or link handles a snapshot piece much faster.
 */
const ADVANCING_MS = 30_000;

export interface ProgressInit {
  readonly next: number;
  /** Whether the logs probably agree up to `next`. Then entries are sent without probing first. */
  readonly assumeMatch: boolean;
  /** The round-trip time to assume until one has been measured. */
  readonly expectedRoundTripMs: number;
  readonly nowMs: number;
}

export class Progress {
  state: 'probe' | 'replicate' | 'snapshot' = 'probe';
  /** The last index at which both logs are known to agree. */
  match = 0;
  /** The index of the next entry to send. */
  next: number;
  /** Whether the follower has responded in the current period, which lasts one election timeout. */
  isActive = true;
  /** Whether the follower responded in the previous period. */
  #wasActive = true;
  /** The highest commit index that was sent for entries that the follower has. */
  commitSent = 0;
  /** The last round of reads that the follower has confirmed. */
  round = 0;
  readonly roundTrip: RoundTrip;
  /** In `probe`: whether a message is in flight. */
  isProbeSent = false;
  /** The follower needed a snapshot and has not reached the commit index since. */
  isCatchingUp = false;
  /** In `snapshot`: the snapshot and the piece that was sent last. */
  snapshot: { readonly head: SnapshotMetadata; piece: number } | null = null;
  /** When the follower last acknowledged something new. */
  #advancedAtMs: number;
  /** When the leader began to wait for a response. */
  #waitingSinceMs: number;
  /** Multiplies the time that a response may take. Grows when responses come too late. */
  #timeoutFactor = 1;
  #inflights: { readonly lastIndex: number; readonly bytes: number }[] = [];
  #inflightBytes = 0;
  /** In `probe`: the size of the message in flight. */
  #probeBytes = 0;

  constructor({ next, assumeMatch, expectedRoundTripMs, nowMs }: ProgressInit) {
    this.next = next;
    this.roundTrip = new RoundTrip(expectedRoundTripMs, nowMs);
    this.#waitingSinceMs = this.#advancedAtMs = nowMs;
    if (assumeMatch) this.state = 'replicate';
  }

  get canSend(): boolean {
    if (this.state === 'probe') return !this.isProbeSent;
    if (this.state === 'snapshot') return false;
    return (
      this.#inflights.length < limits.raftMessagesInFlight &&
      this.#inflightBytes < limits.raftBytesInFlight
    );
  }

  get hasInflights(): boolean {
    return this.isProbeSent || this.#inflights.length > 0 || this.state === 'snapshot';
  }

  /**
   * Whether the follower was active in this period or the previous one. Just after a period has
   * begun, no follower has had time to respond.
   */
  get isRecentlyActive(): boolean {
    return this.isActive || this.#wasActive;
  }

  startActivityPeriod(): void {
    this.#wasActive = this.isActive;
    this.isActive = false;
  }

  sent(lastIndex: number, bytes: number): void {
    if (this.state === 'probe') {
      this.isProbeSent = true;
      this.#probeBytes = bytes;
      return;
    }
    this.next = lastIndex + 1;
    this.#inflights.push({ lastIndex, bytes });
    this.#inflightBytes += bytes;
  }

  /** Records that both logs agree up to `index`. */
  acknowledged(index: number, nowMs: number): void {
    if (index > this.match) {
      this.match = index;
      this.advanced(nowMs);
    }
    this.next = Math.max(this.next, this.match + 1);
    this.#freeInflights(index);
    if (this.state !== 'probe') return;
    this.isProbeSent = false;
    this.state = 'replicate';
  }

  /**
   * Starts probing at `next`, but never before the last index at which the logs are known to agree.
   */
  probeFrom(next: number, nowMs: number): void {
    this.state = 'probe';
    this.next = Math.max(this.match + 1, next);
    this.isProbeSent = false;
    this.snapshot = null;
    this.#waitingSinceMs = nowMs;
    this.#inflights = [];
    this.#inflightBytes = 0;
  }

  /**
   * Probes again, because messages in flight may have been lost. Before the first response, `next`
   * is still the best guess.
   */
  probeAgain(nowMs: number): void {
    this.probeFrom(this.match === 0 ? this.next : this.match + 1, nowMs);
  }

  advanced(nowMs: number): void {
    this.#waitingSinceMs = this.#advancedAtMs = nowMs;
    this.#timeoutFactor = Math.max(1, this.#timeoutFactor / 2);
  }

  /** Whether the follower makes progress, however slowly. */
  isAdvancing(nowMs: number): boolean {
    return nowMs - this.#advancedAtMs < ADVANCING_MS;
  }

  isOverdue(nowMs: number, timeoutMs: number): boolean {
    return nowMs - this.#waitingSinceMs > this.#timeoutFactor * timeoutMs;
  }

  /**
   * Probes again because a response is overdue. After a large message the response timeout doubles,
   * because the follower's disk or link may be slow and resending makes that worse. A small message
   * is cheap to resend and was more likely lost.
   */
  retry(nowMs: number): void {
    const bytes = this.state === 'probe' ? this.#probeBytes : this.#inflightBytes;
    if (this.state === 'snapshot' || bytes > CHEAP_BYTES)
      this.#timeoutFactor = Math.min(2 * this.#timeoutFactor, TIMEOUT_FACTOR_MAX);
    this.probeAgain(nowMs);
  }

  beginSnapshot(head: SnapshotMetadata, nowMs: number): void {
    this.probeFrom(this.next, nowMs);
    this.state = 'snapshot';
    this.isCatchingUp = true;
    this.snapshot = { head, piece: 0 };
  }

  #freeInflights(index: number): void {
    while (this.#inflights[0] && this.#inflights[0].lastIndex <= index)
      this.#inflightBytes -= this.#inflights.shift()?.bytes ?? 0;
  }
}
