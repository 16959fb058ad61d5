/**
 * The patterns of `tendril logs --grep`: regular expressions in the syntax of RE2. RE2 does not
 * backtrack, so a test takes at most the size of the pattern times the length of the text.
 *
 *  - logs/whole-line-matches: A pattern is matched against the whole line, however long it is.
 */
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';

export interface LinePattern {
  test(text: string): boolean;
  /** The longest text for which `test` or `read` stays within `limits.logPatternSteps`. */
  readonly stepLength: number;
  /** Begins the test of a longer line. */
  scan(): LineScan;
}

export interface LineScan {
  /** Reads the next part of the line, and returns whether a match has been found so far. */
  read(text: string, isLast: boolean): boolean;
}

/** A program of re2js. The library does not export its types or the following constants. */
interface Program {
  readonly start: number;
  getInst(at: number): Instruction;
  numInst(): number;
}

interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  matchRune(codePoint: number): boolean;
}

/** The operations after `nop` read a character. */
const OP = { alt: 1, altMatch: 2, capture: 3, assert: 4, match: 6, nop: 7 } as const;
const AT = { start: 1 | 4, end: 2 | 8, wordBoundary: 16, noWordBoundary: 32 } as const;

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
    if (size <= limits.logPatternSize)
      return {
        test: (text) => pattern.test(text),
        stepLength: Math.floor(limits.logPatternSteps / size),
        scan: () => new ProgramScan(pattern.re2().prog),
      };
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    const problem = error.message.replace('error parsing regexp: ', '');
    throw refuse(`${problem}. Use the syntax of RE2, or put \\Q before literal text`);
  }
  throw refuse('is too complex; use fewer alternatives, or smaller counts in {}');
}

/**
 * Runs the program as Thompson's NFA (https://swtch.com/~rsc/regexp/regexp2.html), because the
 * library's own matchers cannot pause in the middle of a text.
 */
class ProgramScan implements LineScan {
  readonly #program: Program;
  /** For each instruction, the last position at which it has run. */
  readonly #visited: Float64Array;
  /** The instructions to run at the next position. */
  #threads: number[] = [];
  #position = 0;
  #isAfterWord = false;
  #isMatch = false;
  /** The first half of a surrogate pair at the end of the last part. */
  #half = '';

  constructor(program: Program) {
    this.#program = program;
    this.#visited = new Float64Array(program.numInst()).fill(-1);
  }

  read(text: string, isLast: boolean): boolean {
    const all = this.#half + text;
    this.#half = !isLast && /[\ud800-\udbff]/.test(all.slice(-1)) ? all.slice(-1) : '';
    for (const character of this.#half ? all.slice(0, -1) : all)
      this.#isMatch ||= this.#step(character);
    if (isLast) this.#isMatch ||= this.#step('');
    return this.#isMatch;
  }

  /** Returns whether a match ends before the character, which is empty at the end of the line. */
  #step(character: string): boolean {
    const codePoint = character.codePointAt(0);
    const isWord = /\w/.test(character);
    const holds =
      (this.#position === 0 ? AT.start : 0) |
      (codePoint === undefined ? AT.end : 0) |
      (isWord === this.#isAfterWord ? AT.noWordBoundary : AT.wordBoundary);
    const open = this.#threads;
    this.#threads = [];
    for (let at: number | undefined = this.#program.start; at !== undefined; at = open.pop()) {
      if (this.#visited[at] === this.#position) continue;
      this.#visited[at] = this.#position;
      const instruction = this.#program.getInst(at);
      const { arg, op, out } = instruction;
      if (op === OP.match) return true;
      if (op === OP.alt || op === OP.altMatch) open.push(out, arg);
      else if (op === OP.capture || op === OP.nop) open.push(out);
      else if (op === OP.assert && (arg & ~holds) === 0) open.push(out);
      else if (op > OP.nop && codePoint !== undefined && instruction.matchRune(codePoint))
        this.#threads.push(out);
    }
    this.#position += 1;
    this.#isAfterWord = isWord;
    return false;
  }
}
