/**
 * Finds deep nesting before the YAML library builds a document. Building is recursive, and V8
 * aborts the whole process if the stack runs out while it compiles a regular expression.
 */
import { limits } from './limits.ts';

/** The part of the library's `Parser` that is needed here. It keeps its own stack. */
interface TokenParser {
  readonly stack: readonly unknown[];
  next(token: string): Iterable<unknown>;
}

export function isNestedTooDeeply(parser: TokenParser, tokens: Iterable<string>): boolean {
  for (const token of tokens) {
    Array.from(parser.next(token));
    if (parser.stack.length > limits.yamlDepth) return true;
  }
  return false;
}
