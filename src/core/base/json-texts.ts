/** Serialises a large value bit by bit, so that the caller can do other work in between. */

/** Deeper values are records, which `JSON.stringify` serialises faster. */
const LEVELS = 4;

/**
 * Yields texts that together equal `JSON.stringify(value)`. Each item of a list is one text. The
 * value must not change before the last text.
 */
export function* jsonTexts(value: unknown, levels = LEVELS): Generator<string, void> {
  const json = hasToJson(value) ? value.toJSON() : value;
  if (Array.isArray(json)) {
    yield '[';
    for (const [at, item] of json.entries())
      yield `${at === 0 ? '' : ','}${JSON.stringify(item) ?? 'null'}`;
    yield ']';
  } else if (typeof json === 'object' && json !== null && levels > 0) {
    const fields = Object.entries(json).filter(([, field]) => field !== undefined);
    yield '{';
    for (const [at, [name, field]] of fields.entries()) {
      yield `${at === 0 ? '' : ','}${JSON.stringify(name)}:`;
      yield* jsonTexts(field, levels - 1);
    }
    yield '}';
  } else yield JSON.stringify(json);
}

/** For a `toJSON` with a long list: each item is converted only when it is serialised. */
export function convertLazily<Item, Json>(
  items: Iterable<Item>,
  convert: (item: Item) => Json,
): readonly { toJSON(): Json }[] {
  return Array.from(items, (item) => ({ toJSON: () => convert(item) }));
}

function hasToJson(value: unknown): value is { toJSON(): unknown } {
  return (
    typeof value === 'object' &&
    value !== null &&
    'toJSON' in value &&
    typeof value.toJSON === 'function'
  );
}
