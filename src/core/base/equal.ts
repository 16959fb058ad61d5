type Fields = Readonly<Record<string, unknown>>;

/** Compares JSON values. The order of fields does not matter, nor do fields that are undefined. */
export function isEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (Array.isArray(a) || Array.isArray(b))
    return (
      Array.isArray(a) &&
      Array.isArray(b) &&
      a.length === b.length &&
      a.every((element, index) => isEqual(element, b[index]))
    );
  for (const name of Object.keys(a))
    if (!isEqual((a as Fields)[name], ownField(b as Fields, name))) return false;
  for (const name of Object.keys(b))
    if (!Object.hasOwn(a, name) && (b as Fields)[name] !== undefined) return false;
  return true;
}

/** Reads a field, ignoring inherited properties, because a label may be named `constructor`. */
function ownField(fields: Fields, name: string): unknown {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}
