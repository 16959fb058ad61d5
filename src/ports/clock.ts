/**
 * Provides the current time and timers. Drivers read the time once per input and pass it to the
 * core as a number. Simulations use a virtual clock.
 */
export interface Clock {
  /** Milliseconds since the Unix epoch. */
  nowMs(): number;
  /**
   * Monotonic milliseconds since an arbitrary moment, for measuring durations. Setting the system
   * clock does not affect it.
   */
  elapsedMs(): number;
  /** Calls `callback` once, after `delayMs`. The returned function cancels the timer. */
  startTimer(delayMs: number, callback: () => void): () => void;
}
