/** Users see the word "site" where records, messages and the API say `cluster`. */

/** Returns a kind of child, a token role or a field name as users read it. */
export function wordForUsers<Word extends string>(word: Word): Word | 'site' {
  return word === 'cluster' ? 'site' : word;
}
