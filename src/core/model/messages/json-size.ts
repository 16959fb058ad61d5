/**
 * An upper bound of the value's size as JSON in UTF-8, where a non-ASCII character takes up to
 * three bytes.
 */
export function jsonSizeOf(value: unknown): number {
  const text = JSON.stringify(value);
  return text.length + 2 * (text.match(/[^ -~]/g)?.length ?? 0);
}
