/**
 * The election timeout that a busy leader needs (ADR 0010). Followers cannot tell a leader whose
 * event loop is blocked from one that has lost power, so the leader has to raise their timeout
 * in advance. Two things predict a stall: the requests and entries that it is about to handle,
 * and its recent stalls.
 */
import { decayed } from './round-trip.ts';

/**
 * A server applies a few thousand bytes of entries in a millisecond. This rate leaves room for a
 * machine that is dozens of times slower, and small requests stay below the shortest timeout.
 */
const APPLIED_BYTES_PER_MS = 64;
/** Validating a request takes longer than applying an entry of the same size. */
const VALIDATED_BYTES_PER_MS = 32;
/**
 * The timeout, measured in stalls. A heartbeat is late only by the part of a stall that follows its
 * due time, and the next stall may be longer.
 */
const STALLS = 4;

export class Busyness {
  readonly #maxMs: number;
  #timeoutMs = 0;
  #notedAtMs = 0;

  /** `maxMs` is the longest election timeout. */
  constructor(maxMs: number) {
    this.#maxMs = maxMs;
  }

  timeoutMs(nowMs: number): number {
    return decayed(this.#timeoutMs, nowMs - this.#notedAtMs);
  }

  /** A heartbeat was sent `lateMs` too late. */
  stalled(lateMs: number, nowMs: number): void {
    this.#need(STALLS * lateMs, nowMs);
  }

  /** Entries of this total size have been proposed and are not applied yet. */
  expectEntries(bytes: number, nowMs: number): void {
    this.#need(bytes / APPLIED_BYTES_PER_MS, nowMs);
  }

  /** Requests of this total size are about to be validated. */
  expectRequests(bytes: number, nowMs: number): void {
    this.#need(bytes / VALIDATED_BYTES_PER_MS, nowMs);
  }

  /** A leader that was replaced may have been suspended, which says nothing about its load. */
  reset(): void {
    this.#timeoutMs = 0;
  }

  #need(timeoutMs: number, nowMs: number): void {
    this.#timeoutMs = Math.max(this.timeoutMs(nowMs), Math.min(timeoutMs, this.#maxMs));
    this.#notedAtMs = nowMs;
  }
}
