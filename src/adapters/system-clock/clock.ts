/** The machine's own clock. */
import type { Clock } from '../../ports/clock.ts';

/**
 * The longest delay that Node supports. It fires a longer timer immediately and only prints a
 * warning, yet certificate renewals need longer delays.
 */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

export const systemClock: Clock = {
  nowMs: () => Date.now(),
  elapsedMs: () => performance.now(),
  startTimer(delayMs, callback) {
    // Callers keep the cancel function, which must not keep the callback's data in memory.
    let pending: (() => void) | null = callback;
    const fire = (): void => {
      const run = pending;
      pending = null;
      run?.();
    };
    if (delayMs === 0) {
      // Use `setImmediate`, because `setTimeout` waits at least one millisecond.
      const immediate = setImmediate(fire);
      return () => {
        pending = null;
        clearImmediate(immediate);
      };
    }
    let timer: NodeJS.Timeout;
    const wait = (restMs: number): void => {
      const stepMs = Math.min(restMs, LONGEST_TIMER_MS);
      timer = setTimeout(() => (restMs > stepMs ? wait(restMs - stepMs) : fire()), stepMs);
    };
    wait(Math.max(0, delayMs));
    return () => {
      pending = null;
      clearTimeout(timer);
    };
  },
};
