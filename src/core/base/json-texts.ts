/** Serialises a large value in chunks, so that the caller can do other work in between. */

/**
 * An item of a list is serialised as one chunk, unless one of its fields is a list that is longer
 * than this.
 */
const SHORT_LIST = 64;

/**
 * Yields strings that together equal `JSON.stringify(value)`. The value must not change until the
 * last one has been yielded.
 */
export function* jsonTexts(value: unknown): Generator<string, void> {
  const json = hasToJson(value) ? value.toJSON() : value;
  if (Array.isArray(json)) {
    yield '[';
    for (const [at, item] of json.entries()) {
      const comma = at === 0 ? '' : ',';
      if (hasLongList(item)) {
        yield comma;
        yield* jsonTexts(item);
      } else yield `${comma}${JSON.stringify(item) ?? 'null'}`;
    }
    yield ']';
  } else if (typeof json === 'object' && json !== null) {
    const fields = Object.entries(json).filter(([, field]) => field !== undefined);
    yield '{';
    for (const [at, [name, field]] of fields.entries()) {
      yield `${at === 0 ? '' : ','}${JSON.stringify(name)}:`;
      yield* jsonTexts(field);
    }
    yield '}';
  } else yield JSON.stringify(json);
}

function hasLongList(item: unknown): boolean {
  if (typeof item !== 'object' || item === null) return false;
  return Object.values(item).some((field) => Array.isArray(field) && field.length > SHORT_LIST);
}

/**
 * Wraps each item so that `convert` runs only when the item is serialised. Use this in a `toJSON`
 * that returns a long list.
 */
export function convertLazily<Item, Json>(
  items: Iterable<Item>,
  convert: (item: Item) => Json,
): readonly { toJSON(): Json }[] {
  return Array.from(items, (item) => ({ toJSON: () => convert(item) }));
}

export function hasToJson(value: unknown): value is { toJSON(): unknown } {
  return (
    typeof value === 'object' &&
    value !== null &&
    'toJSON' in value &&
    typeof value.toJSON === 'function'
  );
}
