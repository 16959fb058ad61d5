/**
 * The latency of one user. It is normally the median of the last ten seconds, which takes up to six
 * seconds to follow a change. A user who is clearly slow counts as such after three samples.
 */
import { MovingWindow } from './moving-window.ts';

const SLOW_SAMPLES = 3;
/** The latest sample of a clearly slow user exceeds the limit by this factor. */
const CLEARLY_SLOW = 1.5;
/**
 * The kernel smooths round trips, so a single outlier raises the following samples too. They then
 * fall by an eighth with each round trip, unlike those of a slow user.
 */
const STEADY = 0.9;
/** A rise by this fraction of the limit suggests that the next samples will exceed it. */
const STEEP = 0.25;
/** How long after a suspicious sample it is worth measuring more often. */
const SUSPECT_MS = 2_000;

export class UserLatency {
  readonly #window = new MovingWindow();
  #limitMs = Number.POSITIVE_INFINITY;
  #latestMs = Number.NaN;
  #sampledAtMs = Number.NaN;
  /** How many measurements in a row were above the limit, and their highest sample. */
  #slowSamples = 0;
  #peakMs = 0;
  #isClearlySlow = false;
  #isSuspect = false;

  add(latencyMs: number, limitMs: number, nowMs: number): void {
    this.#window.add(latencyMs, nowMs);
    const isAbove = latencyMs > limitMs;
    // Several connections in one measurement count as one sample.
    if (!isAbove) this.#slowSamples = 0;
    else if (nowMs !== this.#sampledAtMs) this.#slowSamples += 1;
    this.#peakMs = isAbove ? Math.max(this.#peakMs, latencyMs) : 0;
    const hasEnough = this.#slowSamples >= SLOW_SAMPLES;
    const isHigh = latencyMs > limitMs * CLEARLY_SLOW && latencyMs >= this.#peakMs * STEADY;
    this.#isClearlySlow = hasEnough && (this.#isClearlySlow || isHigh);
    this.#isSuspect = (isAbove && !hasEnough) || latencyMs - this.#latestMs > limitMs * STEEP;
    this.#limitMs = limitMs;
    this.#latestMs = latencyMs;
    this.#sampledAtMs = nowMs;
  }

  /** Returns null if there are fewer than `least` samples, or none of them is recent. */
  latencyMs(nowMs: number, least?: number): number | null {
    const median = this.#window.median(nowMs, least);
    if (median === null || median > this.#limitMs * CLEARLY_SLOW) return median;
    return this.#isClearlySlow ? Math.max(median, this.#latestMs) : median;
  }

  /** Whether the next samples may show that the user has become slow. */
  isSuspect(nowMs: number): boolean {
    return this.#isSuspect && Math.abs(nowMs - this.#sampledAtMs) < SUSPECT_MS;
  }
}
