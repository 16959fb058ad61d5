/** Suggests a known word for a mistyped one. */

/**
 * The candidate with the fewest typing errors, or undefined if all have too many. Fewer errors are
 * tolerated in a short word than in a long one.
 */
export function nearest(word: string, candidates: Iterable<string>): string | undefined {
  let found: string | undefined;
  let fewest = Number.POSITIVE_INFINITY;
  for (const candidate of candidates) {
    const errors = errorsBetween(word, candidate);
    if (
      errors >= fewest ||
      errors > Math.min(ERRORS_MAX, Math.max(word.length, candidate.length) / 3)
    )
      continue;
    found = candidate;
    fewest = errors;
  }
  return found;
}

const ERRORS_MAX = 3;

/**
 * Counts the insertions, deletions, substitutions and transpositions between two words (optimal
 * string alignment distance). Results above `ERRORS_MAX` are not exact.
 */
function errorsBetween(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > ERRORS_MAX) return ERRORS_MAX + 1;
  const rows = Array.from({ length: a.length + 1 }, (_, i) => [i]);
  const at = (i: number, j: number) => rows[i]?.[j] ?? j;
  for (let i = 1; i <= a.length; i += 1)
    for (let j = 1; j <= b.length; j += 1) {
      const wrong = at(i - 1, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const swapped =
        i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]
          ? at(i - 2, j - 2) + 1
          : wrong;
      rows[i]?.push(Math.min(at(i - 1, j) + 1, at(i, j - 1) + 1, wrong, swapped));
    }
  return at(a.length, b.length);
}
