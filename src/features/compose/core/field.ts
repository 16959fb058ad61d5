/**
 * A value in a Compose file. It keeps its file and line through aliases, merges and includes, so
 * that every error and note can point to what the user wrote.
 */
import type { ErrorDetail } from '../../../core/model/errors.ts';
import { formatPath } from '../../../core/model/validation.ts';
import { composeLimits } from './limits.ts';
import { parseBinaryBytes, parseGoDurationMs } from './units.ts';
import type { VariableScope } from './variables.ts';

export interface ComposeFinding extends ErrorDetail {
  /** The path of the file, relative to the project. */
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** Ends a conversion at once, after a problem that would cause many others. */
export class ConversionStopped extends Error {}

/** Collects the errors and notes of one conversion, and enforces its size limits. */
export class ComposeFindings {
  readonly problems = new Map<string, ComposeFinding>();
  readonly notes = new Map<string, ComposeFinding>();
  readonly refusedPositions = new Set<string>();
  /** The variables that had neither a value nor a default, each with the field that read it. */
  readonly unset = new Map<string, Omit<ComposeFinding, 'message'>>();
  /** See `ComposeInput.standIn`. */
  readonly standIn: string | undefined;
  readonly #isPerSite: boolean;
  #values = 0;
  #characters = 0;
  #tokens = 0;
  readonly #work = { values: 0, characters: 0, isExceeded: false };

  constructor(standIn: string | undefined, isPerSite: boolean) {
    this.standIn = standIn;
    this.#isPerSite = isPerSite;
  }

  /**
   * Counts the YAML tokens of a per-site project before they are parsed, and returns the sum of
   * `counts`. Throws like `count`.
   */
  countTokens(file: ComposeField, counts: Iterable<number>): number {
    const [before, max] = [this.#tokens, composeLimits.composePerSiteValues];
    for (const count of this.#isPerSite ? counts : []) {
      this.#tokens += count;
      if (this.#tokens > max)
        file.stop(`a per-site project has at most ${max} YAML tokens; split it into two projects`);
    }
    return this.#tokens - before;
  }

  /** Counts a value against the limits. Throws `ConversionStopped` above them. */
  count(field: ComposeField, characters: number): void {
    this.#values += 1;
    this.#characters += characters;
    const { composeCharacters } = composeLimits;
    const valuesMax = this.#valuesMax;
    if (this.#values > valuesMax || this.#characters > composeCharacters)
      field.stop(
        `the project is too large once aliases and variables are expanded; the maximum is ${valuesMax} values and ${composeCharacters} characters`,
      );
  }

  /**
   * Counts what a conversion reads, writes and reports. A declaration such as a volume is small
   * enough for `count`, but is converted again for each use. Throws like `count`.
   */
  countWork(field: ComposeField, values: number, characters = 0): void {
    const work = this.#work;
    work.values += values;
    work.characters += characters;
    const { composeCharacters, composeWorkFactor: factor } = composeLimits;
    const fits =
      work.values <= factor * this.#valuesMax && work.characters <= factor * composeCharacters;
    if (fits || work.isExceeded) return;
    work.isExceeded = true; // reporting the error counts too
    field.stop(
      'the project is too large once its volumes, networks and defaults are copied to each service; split it into two projects',
    );
  }

  get #valuesMax(): number {
    return this.#isPerSite ? composeLimits.composePerSiteValues : composeLimits.composeValues;
  }
}

export interface SourceDocument {
  readonly file: string;
  /** The folder that relative paths start from, relative to the project. */
  readonly folder: string;
  readonly variables: VariableScope;
  readonly findings: ComposeFindings;
}

export interface FieldOrigin {
  readonly document: SourceDocument;
  readonly path: readonly (string | number)[];
  readonly line: number;
  readonly column: number;
}

export interface FieldMarks {
  /** How the value treats an earlier one in a merge. */
  readonly tag?: 'reset' | 'override' | undefined;
  /** The scalar has no quotes, so it can stand for a number or a boolean. */
  readonly isPlain?: boolean | undefined;
  /** The spelling of a number, if YAML reads it as a different string, such as `022` as `18`. */
  readonly spelling?: string | undefined;
  /** The value was built from a secret variable. */
  readonly isSecret?: boolean | undefined;
}

/** Scalars are strings, so that numbers stay exact. A missing field has the value null. */
export type FieldValue = null | string | ComposeField[] | Map<string, ComposeField>;

const TRUE = /^(true|yes|y|on)$/i;
const FALSE = /^(false|no|n|off)$/i;

/** The readers return undefined for a missing field, and also after they refuse a wrong one. */
export class ComposeField {
  readonly value: FieldValue;
  readonly origin: FieldOrigin;
  readonly marks: FieldMarks;

  constructor(value: FieldValue, origin: FieldOrigin, marks: FieldMarks = {}) {
    this.value = value;
    this.origin = origin;
    this.marks = marks;
  }

  get isSet(): boolean {
    return this.value !== null;
  }

  /** Whether the field asks for nothing: it is missing, empty or false. */
  get isBlank(): boolean {
    const { value } = this;
    if (value instanceof Map) return value.size === 0;
    return value === null || value.length === 0 || value === 'false';
  }

  /** Another value at the same position. */
  with(value: FieldValue, marks = this.marks): ComposeField {
    return new ComposeField(value, this.origin, marks);
  }

  /** A mapping of scalars at the same position, such as the long form of a short syntax. */
  withEntries(entries: Readonly<Record<string, string | ComposeField | undefined>>): ComposeField {
    const fields = new Map<string, ComposeField>();
    for (const [key, value] of Object.entries(entries))
      if (value !== undefined)
        fields.set(key, value instanceof ComposeField ? value : this.with(value, {}));
    return this.with(fields);
  }

  at(key: string, ...more: readonly string[]): ComposeField {
    let field = this.#child(key);
    for (const next of more) field = field.#child(next);
    return field;
  }

  #child(key: string): ComposeField {
    const found = this.value instanceof Map ? this.value.get(key) : undefined;
    if (found) return found;
    const { column, document, line, path } = this.origin;
    return new ComposeField(null, { document, path: [...path, key], line, column });
  }

  has(key: string): boolean {
    return this.value instanceof Map && this.value.has(key) && this.at(key).marks.tag !== 'reset';
  }

  /** This field if it is set, and otherwise the other one. */
  or(other: ComposeField): ComposeField {
    return this.isSet ? this : other;
  }

  entries(): [key: string, field: ComposeField][] {
    this.#countRead();
    if (this.value instanceof Map)
      return [...this.value].filter(([, field]) => field.marks.tag !== 'reset');
    if (this.isSet) this.refuse('expected a mapping');
    return [];
  }

  items(): ComposeField[] {
    this.#countRead();
    if (Array.isArray(this.value)) return this.value.filter(({ marks }) => marks.tag !== 'reset');
    if (this.isSet) this.refuse('expected a list');
    return [];
  }

  text(): string | undefined {
    this.#countRead();
    if (typeof this.value === 'string') return this.value;
    return this.isSet ? this.refuse('expected a string or a number') : undefined;
  }

  /** Like `text`, but an empty string, which an unset variable leaves behind, counts as missing. */
  word(): string | undefined {
    return this.text() || undefined;
  }

  /** A list of strings, or undefined if it is empty. */
  words(): string[] | undefined {
    const words = this.items().flatMap((item) => item.word() ?? []);
    return words.length > 0 ? words : undefined;
  }

  /** A mapping of strings, or undefined if it is empty. */
  texts(): Record<string, string> | undefined {
    const entries = this.entries().map(([key, field]) => [key, field.text() ?? '']);
    return entries.length > 0 ? Object.fromEntries(entries) : undefined;
  }

  flag(): boolean | undefined {
    const parse = (text: string) => TRUE.test(text) || (FALSE.test(text) ? false : null);
    return this.#parsed(parse, 'true or false');
  }

  number(): number | undefined {
    return this.#parsed(
      (text) => (/^-?(\d+(\.\d*)?|\.\d+)$/.test(text) ? +text : null),
      'a number',
    );
  }

  /** An amount in bytes, or -1 for unlimited. */
  bytes(): number | undefined {
    const parse = (text: string) => (text === '-1' ? -1 : parseBinaryBytes(text));
    return this.#parsed(parse, 'an amount such as 512m or 1g');
  }

  durationMs(): number | undefined {
    return this.#parsed(parseGoDurationMs, 'a duration such as 500ms, 10s or 1m30s');
  }

  /** Permission bits. YAML has already converted an unquoted number, while a string is octal. */
  mode(): number | undefined {
    const parse = (text: string) => {
      if (this.marks.isPlain && /^[1-9]\d*$/.test(text)) return Number(text);
      return /^(0o)?[0-7]+$/.test(text) ? Number.parseInt(text.replace('o', ''), 8) : null;
    };
    return this.#parsed(parse, 'a file mode such as 0440');
  }

  /** Translates one of the keys of `choices`. */
  choice<T>(choices: Readonly<Record<string, T>>): T | undefined {
    const parse = (text: string) => (Object.hasOwn(choices, text) ? choices[text] : null);
    return this.#parsed(parse, `one of ${Object.keys(choices).join(', ')}`);
  }

  refuse(message: string): undefined {
    const { problems, refusedPositions } = this.origin.document.findings;
    this.#report(problems, message);
    refusedPositions.add(this.#position);
    return undefined;
  }

  /**
   * Counts work that this field causes against the limits. Throws `ConversionStopped` above them.
   */
  count(text = this.value): void {
    this.origin.document.findings.count(this, typeof text === 'string' ? text.length : 0);
  }

  /** Refuses the field unless it already has an error, of which this one may be a consequence. */
  refuseOnce(message: string): void {
    if (!this.origin.document.findings.refusedPositions.has(this.#position)) this.refuse(message);
  }

  /** Refuses the field, and throws `ConversionStopped`. */
  stop(message: string): never {
    this.refuse(message);
    throw new ConversionStopped();
  }

  note(message: string): void {
    this.#report(this.origin.document.findings.notes, message);
  }

  get place(): Omit<ComposeFinding, 'message'> {
    const { column, document, line, path } = this.origin;
    return { file: document.file, line, column, field: formatPath(path) };
  }

  get #position(): string {
    const { column, document, line } = this.origin;
    return `${document.file}:${line}:${column}`;
  }

  #countRead(): void {
    const { origin, value } = this;
    const { findings } = origin.document;
    if (typeof value === 'string') findings.countWork(this, 0, value.length);
    else if (Array.isArray(value)) findings.countWork(this, value.length);
    else for (const key of value?.keys() ?? []) findings.countWork(this, 1, key.length);
  }

  #parsed<T>(parse: (text: string) => T | null, expected: string): T | undefined {
    const text = this.word();
    if (text === undefined) return undefined;
    const value = parse(text);
    return value === null ? this.refuse(`"${text.slice(0, 64)}" is not ${expected}`) : value;
  }

  /** A line that several services share through an alias or `extends` is reported once. */
  #report(findings: Map<string, ComposeFinding>, message: string): void {
    const key = `${this.#position}:${message}`;
    this.origin.document.findings.countWork(this, 1, key.length);
    if (!findings.has(key)) findings.set(key, { ...this.place, message });
  }
}

/** A position for findings about a file as a whole. */
export function startOf(document: SourceDocument): ComposeField {
  return new ComposeField(null, { document, path: [], line: 1, column: 1 });
}

/** Throws `ConversionStopped` if there is a problem, so that it causes no further errors. */
export function stopAtProblems({ origin }: ComposeField): void {
  if (origin.document.findings.problems.size > 0) throw new ConversionStopped();
}
