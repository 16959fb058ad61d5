import type { Clock } from '../ports/clock.ts';

/** Resolves after `durationMs`, or as soon as `signal` aborts. It never rejects. */
export function sleep(clock: Clock, durationMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      cancelTimer();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const cancelTimer = clock.startTimer(durationMs, end);
    signal?.addEventListener('abort', end);
  });
}

/** Waits for `work`, or resolves after `limitMs` and lets it continue in the background. */
export async function waitAtMost(
  clock: Clock,
  limitMs: number,
  work: Promise<unknown>,
): Promise<void> {
  const done = new AbortController();
  await Promise.race([work, sleep(clock, limitMs, done.signal)]).finally(() => done.abort());
}

/** Calls `action` with a signal that aborts after `limitMs`, or when `signal` does. */
export async function abortAfter<T>(
  clock: Clock,
  limitMs: number,
  signal: AbortSignal,
  action: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = new AbortController();
  const cancelTimer = clock.startTimer(limitMs, () => timeout.abort());
  try {
    return await action(AbortSignal.any([signal, timeout.signal]));
  } finally {
    cancelTimer();
  }
}
