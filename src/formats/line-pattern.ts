/**
 * The patterns of `tendril logs --grep`: regular expressions in the syntax of RE2. RE2 does not
 * backtrack, so a test takes at most the size of the pattern times the length of the text.
 */
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';

export interface LinePattern {
  test(text: string): boolean;
  /** The longest text for which a test stays within `limits.logPatternSteps`. */
  readonly windowLength: number;
}

/** Throws `invalid_request` if the pattern is not valid or too large. */
export async function compilePattern(source: string, ignoreCase = false): Promise<LinePattern> {
  const refuse = (message: string) =>
    new CodedError('invalid_request', '', [{ field: 'grep', message }]);
  if (source.length > limits.logPatternLength)
    throw refuse(`has more than ${limits.logPatternLength} characters`);
  const { RE2JS, RE2JSException } = await import('re2js');
  try {
    const pattern = RE2JS.compile(source, ignoreCase ? RE2JS.CASE_INSENSITIVE : 0);
    const size = pattern.programSize();
    const windowLength = Math.floor(limits.logPatternSteps / size);
    if (size <= limits.logPatternSize) return { test: (text) => pattern.test(text), windowLength };
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    const problem = error.message.replace('error parsing regexp: ', '');
    throw refuse(`${problem}. Use the syntax of RE2, or put \\Q before literal text`);
  }
  throw refuse('is too complex; use fewer alternatives, or smaller counts in {}');
}
