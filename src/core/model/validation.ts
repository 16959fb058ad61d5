/**
 * Validates external input against a schema. Each error names the field and the expected value. The
 * API and the command line share this code, so their errors are the same.
 *
 * The messages are passed to zod with each call, not set globally. A message in the schema itself
 * takes precedence.
 */
import * as z from 'zod/mini';
import { limits } from '../base/limits/limits.ts';
import { ok, type Result, refused } from '../base/result.ts';
import { createRewriter, observe } from './compatibility.ts';
import type { ErrorDetail } from './errors.ts';

type Issue = z.core.$ZodIssue;
type Path = readonly (string | number)[];

/** An error with its path, from which a caller can find the line in a file. */
export interface Finding extends ErrorDetail {
  readonly path: Path;
}

/**
 * Returns the parsed value, or at most `limits.errorDetails` errors in the order of the schema.
 * Messages are built only for those errors, because a megabyte of input can contain a hundred
 * thousand mistakes.
 */
export function validate<S extends z.core.$ZodType>(
  schema: S,
  value: unknown,
): Result<z.output<S>, readonly Finding[]> {
  const wording = new ErrorWording();
  const parsed = parseBounded(schema, value, { error: wording.message });
  if (parsed.success) return ok(parsed.data);
  return refused(flattenAll(parsed.error.issues, [], wording));
}

/**
 * Like `safeParse`, for input from a user or from another machine. zod collects every error, so a
 * megabyte of empty objects would take a gigabyte to validate (ADR 0020). The errors of a large
 * input are therefore counted before they are collected.
 */
export function parseBounded<S extends z.core.$ZodType>(
  schema: S,
  value: unknown,
  options?: z.core.ParseContext<Issue>,
): z.core.util.SafeParseResult<z.output<S>> {
  if (!isLarge(value)) return z.safeParse(schema, value, options);
  // `abortEarly` stops at the first wrong type, but neither in a record nor after a failed check.
  const early = { ...options, abortEarly: true };
  for (const attempt of [options, early]) {
    // A check may validate a part of its value.
    const outerErrors = errors;
    errors = 0;
    try {
      const result = z.safeParse(withErrorLimit(schema), value, attempt);
      return result.success ? result : z.safeParse(schema, value, attempt);
    } catch (error) {
      if (errors <= limits.validationErrors) throw error;
    } finally {
      errors = outerErrors;
    }
  }
  return z.safeParse(z.never('has too many errors'), value);
}

function isLarge(value: unknown): boolean {
  const values = [value];
  for (const one of values)
    if (typeof one === 'object' && one !== null && !ArrayBuffer.isView(one))
      for (const part of Array.isArray(one) ? one : Object.values(one))
        if (values.push(part) > limits.validationErrors) return true;
  return false;
}

let errors = 0;

const countErrors = observe(({ issues }) => {
  errors += issues.length;
  if (errors > limits.validationErrors) throw new RangeError('too many errors');
});

const failedCheck = z.unknown().check(z.refine(() => false, { abort: true }));

const withErrorLimit = createRewriter((def) => {
  // No check runs after a failed length, unless a union of several such failures hides it.
  const counted = (item: z.core.$ZodType) =>
    z.union([item, failedCheck, failedCheck]).check(countErrors);
  if (def.type === 'array') return { element: counted(def.element) };
  if (def.type === 'record') {
    const keyType = (def.keyType as z.ZodMiniType).check(countErrors);
    return { keyType, valueType: counted(def.valueType) };
  }
  if (def.type !== 'object' || !def.catchall) return {};
  const isPlain = ['never', 'unknown'].includes(def.catchall._zod.def.type);
  return isPlain ? {} : { catchall: counted(def.catchall) };
});

function flattenAll(issues: readonly Issue[], path: Path, wording: ErrorWording): Finding[] {
  const some = issues.slice(0, limits.errorDetails);
  return some.flatMap((issue) => flatten(issue, path, wording)).slice(0, limits.errorDetails);
}

/**
 * Formats the path of a field, such as `spec.ports[0].name`. Keys with special characters are
 * quoted, as in `metadata.labels["a.b"]`. The root value has an empty path.
 */
export function formatPath(path: Path): string {
  let text = '';
  for (const part of path) {
    if (typeof part === 'number') text += `[${part}]`;
    else if (!/^[A-Za-z_][\w-]*$/.test(part)) text += `[${JSON.stringify(part)}]`;
    else text += text === '' ? part : `.${part}`;
  }
  return text;
}

const NO_BRANCH = 'does not match any of the accepted forms';

class ErrorWording {
  /** The valid fields of an object, keyed by the list of its unknown keys. */
  readonly #validFields = new WeakMap<readonly string[], readonly string[]>();

  readonly message = (issue: z.core.$ZodRawIssue): string => {
    switch (issue.code) {
      case 'invalid_type':
        return issue.input === undefined
          ? `is missing; expected ${expectation(issue)}`
          : `expected ${expectation(issue)}, got ${nameOfType(issue.input)}${hintFor(issue)}`;
      case 'invalid_value':
        return issue.values.length === 1
          ? `expected ${quoted(issue.values)}`
          : `expected one of ${quoted(issue.values)}`;
      case 'too_small':
        return `expected ${issue.inclusive === false ? 'more than' : 'at least'} ${issue.minimum}${unitOf(issue.origin)}`;
      case 'too_big':
        return `expected ${issue.inclusive === false ? 'less than' : 'at most'} ${issue.maximum}${unitOf(issue.origin)}`;
      case 'invalid_format':
        return issue.format === 'starts_with'
          ? `must start with "${issue.prefix}"`
          : 'has an invalid format';
      case 'not_multiple_of':
        return `expected a multiple of ${issue.divisor}`;
      case 'unrecognized_keys':
        this.#validFields.set(issue.keys, shapeOf(issue.inst));
        return 'unknown field';
      case 'invalid_union':
        return NO_BRANCH;
      default:
        return 'is not valid';
    }
  };

  unknownField(keys: readonly string[], key: string): string {
    const validFields = this.#validFields.get(keys) ?? [];
    // Short names must match exactly apart from case, because gpu is not a typo for cpu.
    const distanceMax = key.length <= 4 ? 0 : key.length <= 6 ? 1 : 2;
    const similar = validFields.find(
      (field) => distance(field.toLowerCase(), key.toLowerCase()) <= distanceMax,
    );
    if (similar !== undefined) return `unknown field; did you mean ${similar}?`;
    return validFields.length > 0
      ? `unknown field; valid fields: ${validFields.join(', ')}`
      : 'unknown field';
  }
}

function flatten(issue: Issue, prefix: Path, wording: ErrorWording): Finding[] {
  const path = [
    ...prefix,
    ...issue.path.map((part) => (typeof part === 'number' ? part : String(part))),
  ];
  switch (issue.code) {
    case 'unrecognized_keys':
      return issue.keys
        .slice(0, limits.errorDetails)
        .map((key) => finding([...path, key], wording.unknownField(issue.keys, key)));
    case 'invalid_key':
    case 'invalid_element':
      return flattenAll(issue.issues, path, wording);
    case 'invalid_union':
      return flattenUnion(issue, path, wording);
    default:
      return [finding(path, issue.message)];
  }
}

/**
 * Reports the errors of only one branch of a union, the one that the author probably meant: a
 * branch with an error of its own schema, else the message of the union, else the branch with the
 * fewest errors.
 */
function flattenUnion(
  issue: Extract<Issue, { code: 'invalid_union' }>,
  path: Path,
  wording: ErrorWording,
): Finding[] {
  const meant = issue.errors.find((branch) => branch.some((inner) => inner.code === 'custom'));
  if (meant) return flattenAll(meant, path, wording);
  if (issue.message !== NO_BRANCH) return [finding(path, issue.message)];
  const branches = issue.errors.map((branch) => flattenAll(branch, path, wording));
  branches.sort((a, b) => a.length - b.length);
  return branches[0] ?? [finding(path, issue.message)];
}

export function finding(path: Path, message: string): Finding {
  return { field: shortened(formatPath(path)), message: shortened(message), path };
}

/**
 * Truncates an error message, which may quote long input, so that it stays readable in responses
 * and logs.
 */
function shortened(text: string): string {
  return text.length > 400 ? `${text.slice(0, 400)}...` : text;
}

const TYPE_NAMES: Readonly<Record<string, string>> = {
  int: 'a whole number',
  number: 'a number',
  string: 'text',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
  record: 'an object',
  null: 'null',
};

/**
 * Returns the name of the expected type for an error message. Integers need a special case, because
 * zod reports them as numbers.
 */
function expectation(issue: { readonly expected: string; readonly inst?: unknown }): string {
  const expected = issue.inst instanceof z.ZodMiniNumberFormat ? 'int' : issue.expected;
  return TYPE_NAMES[expected] ?? expected;
}

/**
 * A hint for frequent mistakes: YAML reads some strings as numbers or booleans, and users write a
 * list of `NAME=value` instead of an object.
 */
function hintFor({
  expected,
  input,
}: {
  readonly expected: string;
  readonly input?: unknown;
}): string {
  if (expected === 'string' && (typeof input === 'number' || typeof input === 'boolean'))
    return `: write "${input}"`;
  return expected === 'record' && Array.isArray(input) ? ': write NAME: value' : '';
}

function nameOfType(input: unknown): string {
  if (input === null) return 'null';
  if (Array.isArray(input)) return 'a list';
  if (typeof input === 'number')
    return Number.isFinite(input) ? String(input) : 'a non-finite number';
  return TYPE_NAMES[typeof input] ?? typeof input;
}

function unitOf(origin: string): string {
  if (origin === 'string') return ' characters';
  return origin === 'array' || origin === 'set' ? ' entries' : '';
}

function quoted(values: readonly unknown[]): string {
  return values.map(String).join(', ');
}

function shapeOf(schema: unknown): readonly string[] {
  return schema instanceof z.ZodMiniObject ? Object.keys(schema.shape) : [];
}

/**
 * Returns the Levenshtein distance between two words, or simply 3 if their lengths differ by more
 * than 2.
 */
function distance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > 2) return 3;
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const substituted = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(substituted, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}
