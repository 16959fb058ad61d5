/**
 * Decides when a connection has too much unsent data. A desired state is sent in one burst and
 * applied as a whole, so a fixed limit below its size would close every session (ADR 0021).
 *
 *  - broker/deliver-one-burst: A connection is never closed for the size of a single burst.
 */
import { limits } from '../../core/base/limits/limits.ts';

export class SendBacklog {
  /** The bytes sent in this turn of the event loop. */
  #burstBytes = 0;
  #largestBurstBytes = 0;

  /** Counts a message, and returns whether it may join the `bufferedBytes` that are unsent. */
  admits(messageBytes: number, bufferedBytes: number): boolean {
    if (this.#burstBytes === 0)
      setImmediate(() => {
        this.#burstBytes = 0;
      });
    this.#burstBytes += messageBytes;
    this.#largestBurstBytes = Math.max(this.#largestBurstBytes, this.#burstBytes);
    return bufferedBytes <= this.#largestBurstBytes + limits.uplinkOutgoingBytes;
  }
}
