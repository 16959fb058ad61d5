/**
 * Limits the rate of each child's downloads. The sender has to do that, because a receiver that
 * reads slowly still gets megabytes at full speed into the buffers of its kernel.
 */
import type { Clock } from '../../../ports/clock.ts';

/** A download sends at most this much time's worth of bytes at once, so the link stays usable. */
const BURST_MS = 100;

export interface DownloadPacerComponents {
  readonly clock: Pick<Clock, 'elapsedMs' | 'startTimer'>;
  /** The child's current limit in bytes per second, or undefined if it has none. */
  readonly rateOf: (child: string) => number | undefined;
}

export class DownloadPacer {
  readonly #components: DownloadPacerComponents;
  /** For each child with a limit, the time from which its link is free. */
  readonly #freeAtMs = new Map<string, number>();

  constructor(components: DownloadPacerComponents) {
    this.#components = components;
  }

  /** All downloads of one child share its rate, and a new rate applies to them at once. */
  async *pace(child: string, chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (let rest of chunks)
      while (rest.length > 0) {
        const rate = this.#components.rateOf(child);
        const bytes = rate ? Math.ceil((rate * BURST_MS) / 1_000) : rest.length;
        const piece = rest.subarray(0, bytes);
        if (rate) await this.#waitForTurn(child, (1_000 * piece.length) / rate);
        yield piece;
        rest = rest.subarray(bytes);
      }
  }

  #waitForTurn(child: string, durationMs: number): Promise<void> {
    const { clock } = this.#components;
    const nowMs = clock.elapsedMs();
    // Starting in the past makes up for timers that fire late.
    const startMs = Math.max(nowMs - BURST_MS, this.#freeAtMs.get(child) ?? nowMs);
    this.#freeAtMs.set(child, startMs + durationMs);
    return new Promise((resolve) => {
      if (startMs <= nowMs) resolve();
      else clock.startTimer(startMs - nowMs, resolve);
    });
  }
}
