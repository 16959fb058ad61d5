import * as z from 'zod/mini';

const IDENTIFIER = /^[\w./@:+-]*$/;

/** Checks reported strings that appear in views, so that one report cannot invalidate a list. */
export const identifierCheck = z.regex(IDENTIFIER);

/**
 * A name, an id or a path of names in a view. A stolen site can respond with anything, and these
 * strings reach the operator's shell through completion, `-o name` and suggested commands.
 */
export const identifierSchema = z.string().check(identifierCheck);

/** Whether a shell reads `text` as one word without special characters. */
export function isIdentifier(text: string): boolean {
  return IDENTIFIER.test(text);
}
