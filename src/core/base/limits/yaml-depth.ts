/**
 * Finds deep nesting before the YAML library builds a document. Building is recursive, and V8
 * aborts the whole process if the stack runs out while it compiles a regular expression.
 */
import { limits } from './limits.ts';

/** The part of the library's `Parser` that is needed here. It keeps its own stack. */
interface TokenParser<Token> {
  readonly stack: readonly unknown[];
  next(lexeme: string): Iterable<Token>;
  end(): Iterable<Token>;
}

/** Returns the tokens for the library's `Composer`, or null if they are nested too deeply. */
export function parseWithinDepth<Token>(
  parser: TokenParser<Token>,
  lexemes: Iterable<string>,
): Token[] | null {
  const tokens: Token[] = [];
  for (const lexeme of lexemes) {
    tokens.push(...parser.next(lexeme));
    if (parser.stack.length > limits.yamlDepth) return null;
  }
  return [...tokens, ...parser.end()];
}
