/**
 * An upper bound of the value's size as JSON in UTF-8, where a non-ASCII character takes up to
 * three bytes.
 */
export function jsonSizeOf(value: unknown): number {
  return textSizeOf(JSON.stringify(value));
}

/** Like `jsonSizeOf`, for a string that is already JSON. */
export function textSizeOf(text: string): number {
  let size = text.length;
  // Collecting the matches of a regular expression would take a string for each such character.
  const first = text.search(/[^ -~]/);
  for (let at = first; first >= 0 && at < text.length; at += 1)
    if (text.charCodeAt(at) > 0x7e) size += 2;
  return size;
}

/** The first items that fit into `maxBytes` as JSON. Takes at least one, so that a queue drains. */
export function takeWithinBytes<Item>(items: readonly Item[], maxBytes: number): Item[] {
  let bytes = 0;
  const end = items.findIndex((item, index) => {
    bytes += jsonSizeOf(item) + 1;
    return index > 0 && bytes > maxBytes;
  });
  return items.slice(0, end < 0 ? items.length : end);
}
