const NAMES_SHOWN = 5;

/** Formats names as `a, b, c, d, e and 2 more`. */
export function listNames(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN;
  return `${names.slice(0, NAMES_SHOWN).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
