/**
 * The election timeout: how long a leader may be silent before the others elect a new one. The
 * leader derives it from the round trip and announces it with its heartbeats. So a group on one
 * site replaces a lost leader in a fraction of a second, and a group on a poor link does not
 * mistake a lost packet for a lost leader. A busy leader announces a longer timeout (busyness.ts).
 */
import type { RaftInit } from './contract.ts';
import { decayed } from './round-trip.ts';

/**
 * The election timeout, measured in round trips. With fewer, a single lost packet could look like a
 * failed leader.
 */
const ROUND_TRIPS = 10;
/** The number of heartbeats per election timeout. */
const HEARTBEATS = 3;
/**
 * The number of election timeouts after which a silent peer is considered unresponsive. A candidate
 * requests votes at least once every two timeouts, so three leave time for a response.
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

  /** The round-trip time at which the election timeout reaches its maximum. */
  get maxRoundTripMs(): number {
    return this.#maxMs / ROUND_TRIPS;
  }

  /** The round-trip time from which the timeout was derived, decayed by the time since then. */
  expectedRoundTripMs(nowMs: number): number {
    return decayed(this.#ms, nowMs - this.#setAtMs) / ROUND_TRIPS;
  }

  /**
   * Returns the upper bound of the random part of a candidate's timeout. It doubles with each
   * failed campaign.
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
   * `tookMs`. The delay equals the duration of the election, but is capped so that the voters hear
   * from the leader before their shortest timeout expires.
   */
  termStartDelayMs(tookMs: number): number {
    return Math.max(0, Math.min(tookMs, this.#minMs / HEARTBEATS, this.#minMs - 2 * tookMs));
  }

  /** Sets the timeout. Followers use this to adopt the value that the leader announces. */
  set(ms: number, nowMs: number): void {
    this.#ms = Math.round(this.#within(ms));
    this.#setAtMs = nowMs;
  }

  /** Derives the timeout from the leader's round trip to the nearest quorum. */
  adaptTo(roundTripMs: number, nowMs: number, atLeastMs = 0): void {
    this.set(Math.max(ROUND_TRIPS * roundTripMs, atLeastMs), nowMs);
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
