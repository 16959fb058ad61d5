/** Deadlines in wall-clock time, which may have been wrong when they were stored (ADR 0054). */

/**
 * Whether the deadline `untilMs` is still ahead. A deadline more than `longestMs` away must have
 * been set by a clock that was ahead, so it is treated as expired.
 */
export function isPending(untilMs: number, nowMs: number, longestMs: number): boolean {
  return untilMs > nowMs && untilMs - nowMs <= longestMs;
}
