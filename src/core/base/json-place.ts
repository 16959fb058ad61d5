/**
 * Finds the position of a syntax error in JSON. The errors of `JSON.parse` include it only
 * sometimes, but the author needs the line and column. Called only after `JSON.parse` has failed.
 */
export interface JsonErrorPosition {
  /** The offset from the start of the input, in characters. */
  readonly offset: number;
  /** Lines and columns count from 1. */
  readonly line: number;
  readonly column: number;
}

/**
 * Finds the first character that is not valid JSON (RFC 8259). Returns null if the input is valid.
 */
export function findJsonFault(text: string): JsonErrorPosition | null {
  const offset = new Scan(text).faultOffset();
  return offset === null ? null : placeOf(text, offset);
}

function placeOf(text: string, offset: number): JsonErrorPosition {
  const before = text.slice(0, offset);
  const lineStart = before.lastIndexOf('\n') + 1;
  return { offset, line: before.split('\n').length, column: offset - lineStart + 1 };
}

type ExpectedToken = 'value' | 'value or ]' | 'key' | 'key or }' | ':' | ', or end';

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const WORD = /true|false|null/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y;

/**
 * Scans the input once. Open brackets are kept on an explicit stack rather than the call stack,
 * because the input's author decides how deeply they are nested.
 */
class Scan {
  readonly #text: string;
  readonly #open: ('{' | '[')[] = [];
  #at = 0;
  #expected: ExpectedToken = 'value';

  constructor(text: string) {
    this.#text = text;
  }

  faultOffset(): number | null {
    for (;;) {
      while (/[ \t\n\r]/.test(this.#text[this.#at] ?? '')) this.#at++;
      const char = this.#text[this.#at];
      if (char === undefined)
        return this.#expected === ', or end' && this.#open.length === 0 ? null : this.#at;
      if (!this.#step(char)) return this.#at;
    }
  }

  /**
   * Consumes one token. Returns false if the token is not valid here, leaving `#at` at the position
   * of the error.
   */
  #step(char: string): boolean {
    switch (this.#expected) {
      case ':':
        return char === ':' && this.#pass('value');
      case 'key or }':
        return char === '}' ? this.#close('{') : char === '"' && this.#string(':');
      case 'key':
        return char === '"' && this.#string(':');
      case ', or end':
        if (char !== ',') return this.#close(char === '}' ? '{' : char === ']' ? '[' : null);
        if (this.#open.length === 0) return false;
        return this.#pass(this.#open.at(-1) === '{' ? 'key' : 'value');
      case 'value or ]':
        return char === ']' ? this.#close('[') : this.#value(char);
      case 'value':
        return this.#value(char);
    }
  }

  #value(char: string): boolean {
    if (char === '{' || char === '[') {
      this.#open.push(char);
      return this.#pass(char === '{' ? 'key or }' : 'value or ]');
    }
    if (char === '"') return this.#string(', or end');
    return this.#match(NUMBER) || this.#match(WORD);
  }

  #pass(next: ExpectedToken): true {
    this.#at++;
    this.#expected = next;
    return true;
  }

  #close(bracket: '{' | '[' | null): boolean {
    if (bracket === null || this.#open.at(-1) !== bracket) return false;
    this.#open.pop();
    return this.#pass(', or end');
  }

  #match(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at;
    if (!pattern.test(this.#text)) return false;
    this.#at = pattern.lastIndex;
    this.#expected = ', or end';
    return true;
  }

  #string(next: ExpectedToken): boolean {
    this.#at++;
    for (;;) {
      const char = this.#text[this.#at];
      if (char === '"') return this.#pass(next);
      if (char === undefined || char < ' ') return false;
      if (char !== '\\') {
        this.#at++;
        continue;
      }
      ESCAPE.lastIndex = this.#at;
      if (!ESCAPE.test(this.#text)) return false;
      this.#at = ESCAPE.lastIndex;
    }
  }
}
