/** Splits a command string into words as Docker Compose does. No shell interprets the result. */

/**
 * Matches characters that are unquoted, in single quotes, in double quotes or after `\`, or an
 * operator.
 */
const PART = /\s+|[^\s'"\\;&|<>]+|'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|(.)/gsy;

export interface CommandWords {
  readonly words: readonly string[];
  /** The character at which the command ends early: a shell operator, or an unclosed quote. */
  readonly stoppedAt?: string;
}

export function splitWords(text: string): CommandWords {
  const words: string[] = [];
  let word: string | null = null;
  for (const [part, single, double, escaped, other] of text.trim().matchAll(PART)) {
    if (other !== undefined) {
      const isDescriptor = other === '>' && /^\d/.test(word ?? '');
      return { words: word === null || isDescriptor ? words : [...words, word], stoppedAt: other };
    }
    if (/^\s/.test(part)) {
      if (word !== null) words.push(word);
      word = null;
      continue;
    }
    const meant = single ?? double?.replace(/\\(.)/gs, '$1') ?? escaped ?? part;
    word = `${word ?? ''}${meant}`;
  }
  return { words: word === null ? words : [...words, word] };
}
