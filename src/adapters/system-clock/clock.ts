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
    if (delayMs === 0) {
      // Use `setImmediate`, because `setTimeout` waits at least one millisecond.
      const immediate = setImmediate(callback);
      return () => clearImmediate(immediate);
    }
    let timer: NodeJS.Timeout;
    const wait = (restMs: number): void => {
      const stepMs = Math.min(restMs, LONGEST_TIMER_MS);
      timer = setTimeout(() => (restMs > stepMs ? wait(restMs - stepMs) : callback()), stepMs);
    };
    wait(Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
};
