/**
 * The election timeout: how long a leader may be silent before the others elect a new one. The
 * leader derives it from the round trip and announces it with its heartbeats. So a group on one
 * site replaces a lost leader in a fraction of a second, and a group on a poor link does not
 * mistake a lost packet for a lost leader.
 */
import type { RaftInit } from './contract.ts';
import { decayed } from './round-trip.ts';

/** The timeout in round trips. With fewer, one lost packet could look like a lost leader. */
const ROUND_TRIPS = 10;
/** The number of heartbeats per election timeout. */
const HEARTBEATS = 3;
/**
 * A candidate sends vote requests at least once in two timeouts, so a peer has had time to respond
 * after three.
 */
const UNRESPONSIVE_TIMEOUTS = 3;

export class ElectionTimeout {
  readonly #minMs: number;
  readonly #maxMs: number;
  #ms: number;
  #setAtMs = 0;

  constructor({
    electionTimeoutMinMs,
    electionTimeoutMaxMs,
  }: Pick<RaftInit, 'electionTimeoutMinMs' | 'electionTimeoutMaxMs'>) {
    this.#minMs = this.#ms = electionTimeoutMinMs;
    this.#maxMs = electionTimeoutMaxMs;
  }

  get ms(): number {
    return this.#ms;
  }

  get heartbeatMs(): number {
    return this.#ms / HEARTBEATS;
  }

  /** A peer that has not responded for this long counts as unresponsive. */
  get unresponsiveMs(): number {
    return UNRESPONSIVE_TIMEOUTS * this.#ms;
  }

  /** Longer round trips do not make the timeout longer. */
  get maxRoundTripMs(): number {
    return this.#maxMs / ROUND_TRIPS;
  }

  /** The round-trip time from which the timeout was derived, decayed by the time since then. */
  expectedRoundTripMs(nowMs: number): number {
    return decayed(this.#ms, nowMs - this.#setAtMs) / ROUND_TRIPS;
  }

  /**
   * The random part of a candidate's timeout is up to this long. It doubles with each failed
   * campaign.
   */
  backoffMs(failedCampaigns: number): number {
    return this.#within(this.#ms * 2 ** failedCampaigns);
  }

  /** How long to wait for the response of a follower with this round trip. */
  responseTimeoutMs(roundTripMs: number): number {
    return Math.max(this.#ms, ROUND_TRIPS * roundTripMs);
  }

  /**
   * With leadership on demand: how long a new leader delays its first entry if its election took
   * `tookMs`. The delay is as long as the election, but capped, because the voters have not heard
   * from a leader since they voted, and may wait no longer than the shortest timeout.
   */
  termStartDelayMs(tookMs: number): number {
    return Math.max(0, Math.min(tookMs, this.#minMs / HEARTBEATS, this.#minMs - 2 * tookMs));
  }

  /** Followers adopt the timeout that the leader announces. */
  set(ms: number, nowMs: number): void {
    this.#ms = Math.round(this.#within(ms));
    this.#setAtMs = nowMs;
  }

  /** The leader derives the timeout from the round trip to the nearest quorum. */
  adaptTo(roundTripMs: number, nowMs: number): void {
    this.set(ROUND_TRIPS * roundTripMs, nowMs);
  }

  /**
   * Grows the timeout to fit the round trip of vote responses, because a candidate whose votes
   * arrive after the timeout would never win.
   */
  growFor(roundTripMs: number, nowMs: number): void {
    if (ROUND_TRIPS * roundTripMs > this.#ms) this.adaptTo(roundTripMs, nowMs);
  }

  #within(ms: number): number {
    return Math.min(this.#maxMs, Math.max(this.#minMs, ms));
  }
}
