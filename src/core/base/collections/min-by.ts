/** The first item with the smallest value. Null if there is none, or none with a finite value. */
export function minBy<T>(items: readonly T[], measure: (item: T) => number): T | null {
  let found: T | null = null;
  let least = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const value = measure(item);
    if (value >= least) continue;
    found = item;
    least = value;
  }
  return found;
}
