/**
 * Limits the work that one connection can cause in a turn of the event loop. The returned function
 * counts one unit of work, and returns false once `max` is exceeded.
 */
export function createTurnBudget(max: number): () => boolean {
  let used = 0;
  const reset = () => {
    used = 0;
  };
  return () => {
    if (used === 0) setImmediate(reset);
    used += 1;
    return used <= max;
  };
}
