/** Adds a value to an index that keeps a set of values for each key. */
export function addTo<T>(index: Map<string, Set<T>>, key: string, one: T): void {
  const all = index.get(key);
  if (all) all.add(one);
  else index.set(key, new Set([one]));
}

/** Removes a value from such an index, and the key together with its last value. */
export function removeFrom<T>(index: Map<string, Set<T>>, key: string, one: T): void {
  const all = index.get(key);
  if (all?.delete(one) && all.size === 0) index.delete(key);
}
