/** A command that is one text, in words as a shell would split it. Nothing else is interpreted. */

/** Characters in no quotes, in single quotes, in double quotes, after `\`, or an operator. */
const PART = /\s+|[^\s'"\\;&|<>`]+|'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|(.)/gsy;

/** Returns what is wrong with the text instead, if it is not only words. */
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
