/** Splits a list for messages of limited size. */

/**
 * Splits `items` into batches whose JSON is at most about `maxLength` characters long. An item that
 * is longer gets a batch of its own.
 */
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
