/** Splits a list for messages of limited size. */

/** The JSON of a batch has at most about `maxLength` characters, unless it has only one item. */
export function* splitByLength<T>(items: readonly T[], maxLength: number): Iterable<T[]> {
  let batch: T[] = [];
  let length = 0;
  for (const item of items) {
    const more = JSON.stringify(item).length;
    if (batch.length > 0 && length + more > maxLength) {
      yield batch;
      batch = [];
      length = 0;
    }
    batch.push(item);
    length += more;
  }
  if (batch.length > 0) yield batch;
}
