/** Waits for events by polling. A wait that hangs fails with what is missing. */
import { setTimeout as delay } from 'node:timers/promises';

const POLL_MS = 25;
/** No wait fails sooner, as a busy machine can take ten times as long as an idle one. */
const BOUND_MS_MIN = 45_000;
/** A longer time between two polls counts as this much: the whole machine was suspended. */
const LOOK_MS_MAX = 5_000;

/**
 * What `ask` gives once it is neither false, null nor undefined. An error counts as "not yet" (an
 * orchestrator that restarts refuses connections); the last one is shown when the bound is reached.
 */
export async function until<T>(
  what: string,
  ask: () => T | Promise<T>,
  boundMs: number,
  explain: () => string = () => '',
): Promise<NonNullable<Exclude<T, false>>> {
  let waitedMs = 0;
  let lookedMs = Date.now();
  let last: unknown;
  for (;;) {
    const askedMs = Date.now();
    try {
      last = await ask();
      if (last !== false && last !== null && last !== undefined)
        return last as NonNullable<Exclude<T, false>>;
    } catch (error) {
      last = error;
    }
    waitedMs += Math.min(LOOK_MS_MAX, Date.now() - lookedMs);
    lookedMs = Date.now();
    if (waitedMs > Math.max(boundMs, BOUND_MS_MIN))
      throw new Error(
        `not within ${Math.round(waitedMs)} ms: ${what} (last: ${String(last)})\n${explain()}`,
        {
          cause: last,
        },
      );
    await delay(choosePauseMs(waitedMs, lookedMs - askedMs));
  }
}

/**
 * A look may start a process, and then takes the CPU from what the test waits for. So the pause
 * grows with the time waited and with the duration of a look, up to a second.
 */
function choosePauseMs(waitedMs: number, lookMs: number): number {
  const limitMs = Math.min(1_000, Math.max(100, 5 * lookMs));
  return Math.max(POLL_MS, Math.min(limitMs, waitedMs / 5));
}

/**
 * Polls for `durationMs` and fails when `ask` is not true: for what must not happen.
 */
export async function throughout(
  what: string,
  ask: () => boolean | Promise<boolean>,
  durationMs: number,
): Promise<void> {
  const endMs = Date.now() + durationMs;
  do {
    if (!(await ask())) throw new Error(`it did not last: ${what}`);
    await delay(POLL_MS);
  } while (Date.now() < endMs);
}
