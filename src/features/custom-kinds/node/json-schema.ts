/**
 * The subset of JSON Schema 2020-12 that custom kinds use. General validators follow references and
 * backtrack in patterns, so a small schema can keep them busy for hours.
 *
 *  - kinds/no-ignored-keyword: Apart from annotations, a keyword is either enforced or refused.
 *  - kinds/bounded-validation: Checking a spec takes at most `limits.customCheckSteps` steps.
 *    There are no references, and patterns run in linear time.
 */
import { RE2JS } from 're2js';
import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { type Finding, finding, validate } from '../../../core/model/validation.ts';

type Path = Finding['path'];
type Fields = Readonly<Record<string, unknown>>;

const count = z.int().check(z.minimum(0));
const scalar = z.union(
  [z.string(), z.number(), z.boolean(), z.null()],
  'expected a string, a number, true, false or null',
);
const subschemas = z.array(z.unknown()).check(z.minLength(1));
const typeName = z.enum(['object', 'array', 'string', 'number', 'integer', 'boolean', 'null']);

/** The keywords that apply only to values of one type. */
const KEYWORDS_OF_TYPE = {
  object: {
    properties: z.record(z.string(), z.unknown()),
    required: z.array(z.string()),
    additionalProperties: z.unknown(),
    minProperties: count,
    maxProperties: count,
  },
  array: { items: z.unknown(), minItems: count, maxItems: count, uniqueItems: z.boolean() },
  string: { minLength: count, maxLength: count, pattern: z.string() },
  number: {
    minimum: z.number(),
    maximum: z.number(),
    exclusiveMinimum: z.number(),
    exclusiveMaximum: z.number(),
  },
};

const keywordsSchema = z.partial(
  z.strictObject({
    type: z.union([typeName, z.array(typeName).check(z.minLength(1))]),
    enum: z.array(scalar).check(z.minLength(1)),
    const: scalar,
    allOf: subschemas,
    anyOf: subschemas,
    oneOf: subschemas,
    ...KEYWORDS_OF_TYPE.object,
    ...KEYWORDS_OF_TYPE.array,
    ...KEYWORDS_OF_TYPE.string,
    ...KEYWORDS_OF_TYPE.number,
    title: z.string(),
    description: z.string(),
    examples: z.array(z.unknown()),
    $comment: z.string(),
    $schema: z.enum([
      'https://json-schema.org/draft/2020-12/schema',
      'http://json-schema.org/draft-07/schema#',
    ]),
  }),
);
type Keywords = z.output<typeof keywordsSchema>;

/** Returns the errors of a spec. */
type Validator = (spec: unknown) => readonly Finding[];

export function compileSchema(schema: Fields): Result<Validator, readonly Finding[]> {
  const root = ['spec', 'schema'];
  const reader = new SchemaReader();
  reader.read(schema, root);
  if (schema.type !== 'object') reader.problems.push(finding([...root, 'type'], 'expected object'));
  if (reader.problems.length > 0) return refused(reader.problems.slice(0, limits.errorDetails));
  return ok((spec) => {
    const check = new SpecCheck(reader.patterns);
    const errors = check.errorsOf(schema, spec, ['spec']).take(limits.errorDetails).toArray();
    if (check.steps <= limits.customCheckSteps) return errors.map((one) => finding(...one));
    return [finding(['spec'], 'takes too long to check; shorten it, or simplify the schema')];
  });
}

class SchemaReader {
  readonly problems: Finding[] = [];
  readonly patterns = new Map<string, RE2JS>();
  #count = 0;
  #patternSize = 0;

  read(schema: unknown, path: Path): void {
    if (typeof schema === 'boolean' || this.problems.length >= limits.errorDetails) return;
    const refuse = (at: Path, why: string) => this.problems.push(finding([...path, ...at], why));
    this.#count += 1;
    if (this.#count > limits.customSubschemas)
      return void refuse([], `a schema can have at most ${limits.customSubschemas} subschemas`);
    const parsed = validate(keywordsSchema, schema);
    if (!parsed.ok) {
      for (const { message, path: at } of parsed.error)
        refuse(
          at,
          message.replace('unknown field', 'unsupported keyword').split('; valid')[0] ?? '',
        );
      return;
    }
    const node = parsed.value;
    const types = [node.type ?? []].flat().map((type) => (type === 'integer' ? 'number' : type));
    for (const [type, keywords] of Object.entries(KEYWORDS_OF_TYPE))
      for (const keyword of Object.keys(keywords))
        if (keyword in node && node.type && !types.some((one) => one === type))
          refuse([keyword], `applies only to the type ${type}`);
    for (const name of node.additionalProperties === false ? (node.required ?? []) : [])
      if (!Object.hasOwn(node.properties ?? {}, name))
        refuse(['required'], `${name} is not in properties, so nothing can match`);
    const problem = node.pattern !== undefined && this.#compile(node.pattern);
    if (problem) refuse(['pattern'], problem);
    for (const keyword of ['items', 'additionalProperties'] as const)
      if (keyword in node) this.read(node[keyword], [...path, keyword]);
    for (const [name, inner] of Object.entries(node.properties ?? {}))
      this.read(inner, [...path, 'properties', name]);
    for (const keyword of ['allOf', 'anyOf', 'oneOf'] as const)
      for (const [at, inner] of node[keyword]?.entries() ?? [])
        this.read(inner, [...path, keyword, at]);
  }

  /** Returns why the pattern is refused, or null. */
  #compile(pattern: string): string | null {
    if (this.patterns.has(pattern)) return null;
    const tooLarge = 'the patterns are too long or repeat too much; use maxLength instead of {n}';
    // A Unicode property stands for hundreds of ranges.
    this.#patternSize += pattern.length + 100 * (pattern.match(/\\p/gi)?.length ?? 0);
    if (pattern.length > limits.customPatternLength || this.#patternSize > limits.customPatternSize)
      return tooLarge;
    // Ignoring case makes a wide range of characters slow to compile.
    if (/\(\?[=!a-z-]|\(\?<[=!]|\\[1-9k]/.test(pattern.replace(/\\[\\(]/g, '_')))
      return 'flags, lookarounds and backreferences are not supported';
    try {
      const compiled = RE2JS.compile(RE2JS.translateRegExp(new RegExp(pattern, 'u').source));
      this.patterns.set(pattern, compiled);
      this.#patternSize += compiled.programSize();
    } catch (error) {
      return error instanceof Error ? error.message : 'is not a regular expression';
    }
    return this.#patternSize > limits.customPatternSize ? tooLarge : null;
  }
}

type Errors = Generator<[Path, string], void>;

/** Visiting a value takes about as long as this many steps of a pattern. */
const VISIT_STEPS = 50;

class SpecCheck {
  steps = 0;
  readonly #patterns: ReadonlyMap<string, RE2JS>;

  constructor(patterns: ReadonlyMap<string, RE2JS>) {
    this.#patterns = patterns;
  }

  *errorsOf(schema: unknown, value: unknown, path: Path): Errors {
    if (!this.#spend(VISIT_STEPS) || schema === true || schema === undefined) return;
    if (schema === false) return yield [path, 'is not allowed'];
    const node = schema as Keywords; // the reader has accepted it
    const types = [node.type ?? []].flat();
    this.#spend(types.length + (node.enum?.length ?? 0));
    if (node.type && !types.some((type) => hasType(value, type)))
      return yield [path, `expected the type ${types.join(' or ')}`];
    if (node.const !== undefined && node.const !== value) yield [path, `expected ${node.const}`];
    if (node.enum && !node.enum.some((one) => one === value))
      yield [
        path,
        `expected one of ${node.enum
          .slice(0, 20)
          .map((one) => String(one).slice(0, 40))
          .join(', ')}`,
      ];
    if (typeof value === 'number') {
      const { exclusiveMaximum: below = Infinity, exclusiveMinimum: above = -Infinity } = node;
      yield* outOfRange(path, value, node.minimum, node.maximum, '');
      if (value <= above) yield [path, `expected more than ${above}`];
      if (value >= below) yield [path, `expected less than ${below}`];
    } else if (typeof value === 'string') yield* this.#ofString(node, value, path);
    else if (Array.isArray(value)) yield* this.#ofArray(node, value, path);
    else if (isObject(value)) yield* this.#ofObject(node, value, path);
    for (const inner of node.allOf ?? []) yield* this.errorsOf(inner, value, path);
    const matches = (inner: unknown) => this.errorsOf(inner, value, path).next().done;
    if (node.anyOf && !node.anyOf.some(matches)) yield [path, 'matches no schema of anyOf'];
    if (node.oneOf && node.oneOf.filter(matches).length !== 1)
      yield [path, 'must match exactly one schema of oneOf'];
  }

  *#ofString({ maxLength, minLength, pattern }: Keywords, text: string, path: Path): Errors {
    const compiled = pattern === undefined ? undefined : this.#patterns.get(pattern);
    if (!this.#spend(text.length * (compiled?.programSize() ?? 1))) return;
    yield* outOfRange(path, [...text].length, minLength, maxLength, ' characters');
    if (compiled && !compiled.matcher(text).find()) yield [path, `must match ${pattern}`];
  }

  *#ofArray(node: Keywords, items: readonly unknown[], path: Path): Errors {
    yield* outOfRange(path, items.length, node.minItems, node.maxItems, ' entries');
    if (node.uniqueItems && new Set(items.map(this.#canonical)).size < items.length)
      yield [path, 'has the same entry twice'];
    if (node.items === undefined) return;
    for (const [at, item] of items.entries()) yield* this.errorsOf(node.items, item, [...path, at]);
  }

  *#ofObject(node: Keywords, fields: Fields, path: Path): Errors {
    const { additionalProperties, properties = {}, required = [] } = node;
    const names = Object.keys(fields);
    if (!this.#spend(names.length + required.length)) return;
    yield* outOfRange(path, names.length, node.minProperties, node.maxProperties, ' fields');
    for (const name of required)
      if (!Object.hasOwn(fields, name)) yield [[...path, name], 'is missing'];
    for (const name of names) {
      const inner = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
      if (inner === false) yield [[...path, name], 'unknown field'];
      else yield* this.errorsOf(inner, fields[name], [...path, name]);
    }
  }

  /** Equal values get the same string, whatever the order of their fields. */
  readonly #canonical = (value: unknown): string => {
    if (!this.#spend(VISIT_STEPS + (typeof value === 'string' ? value.length : 0))) return '';
    if (Array.isArray(value)) return `[${value.map(this.#canonical)}]`;
    if (!isObject(value)) return JSON.stringify(value);
    return `{${Object.entries(value).map(this.#canonical).sort()}}`;
  };

  /** Returns false once the steps are used up. The errors then mean nothing. */
  #spend(steps: number): boolean {
    this.steps += steps;
    return this.steps <= limits.customCheckSteps;
  }
}

function* outOfRange(path: Path, size: number, min = -Infinity, max = Infinity, unit = ''): Errors {
  if (size < min) yield [path, `expected at least ${min}${unit}`];
  if (size > max) yield [path, `expected at most ${max}${unit}`];
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function hasType(value: unknown, type: z.output<typeof typeName>): boolean {
  if (type === 'object') return isObject(value);
  if (type === 'array') return Array.isArray(value);
  if (type === 'integer') return Number.isInteger(value);
  return type === 'null' ? value === null : typeof value === type;
}
