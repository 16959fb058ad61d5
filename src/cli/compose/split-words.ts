/** Splits a command string into words as a shell would. Nothing else is interpreted. */

/**
 * Matches characters that are unquoted, in single quotes, in double quotes or after `\`, or an
 * operator.
 */
const PART = /\s+|[^\s'"\\;&|<>`]+|'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|(.)/gsy;

/**
 * Splits a command into words. Returns a problem instead if it contains shell syntax other than
 * plain or quoted words.
 */
export function splitWords(text: string): readonly string[] | { readonly problem: string } {
  const words: string[] = [];
  let word: string | null = null;
  for (const [part, single, double, escaped, other] of text.trim().matchAll(PART)) {
    if (other === "'" || other === '"') return { problem: `has no closing ${other}` };
    if (other !== undefined)
      return { problem: `no shell interprets "${other}": write it as [sh, -c, "..."]` };
    if (/^\s/.test(part)) {
      if (word !== null) words.push(word);
      word = null;
      continue;
    }
    const meant = single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? part;
    word = `${word ?? ''}${meant}`;
  }
  return word === null ? words : [...words, word];
}
