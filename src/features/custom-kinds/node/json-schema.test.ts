import { Ajv2020 } from 'ajv/dist/2020.js';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { compileSchema } from './json-schema.ts';

const withField = (field: unknown) => ({ type: 'object', properties: { a: field } });

/** The errors of the schema, or else those of the value. */
function errorsOf(field: unknown, value?: unknown): string {
  const compiled = compileSchema(withField(field));
  const findings = compiled.ok ? compiled.value({ a: value }) : compiled.error;
  return findings.map((one) => `${one.field}: ${one.message}`).join('\n');
}

describe('kinds/no-ignored-keyword', () => {
  test.each([
    [{ maxLenght: 3 }, 'properties.a.maxLenght: unsupported keyword; did you mean maxLength?'],
    [{ items: { anyOf: [{ tpye: 'string' }] } }, 'a.items.anyOf[0].tpye: unsupported keyword'],
    [{ $ref: '#' }, '["$ref"]: unsupported keyword'],
    [{ $ref: 'https://example.com/schema' }, '["$ref"]: unsupported keyword'],
    [{ format: 'email' }, 'format: unsupported keyword'],
    [{ default: 1 }, 'default: unsupported keyword'],
    [{ type: 'text' }, 'type: expected one of object, array'],
    [{ type: 'string', minimum: 1 }, 'minimum: applies only to the type number'],
    [{ minLength: -1 }, 'minLength: expected at least 0'],
    [{ items: [{}] }, 'items: expected an object'],
    [{ items: null }, 'items: expected an object'],
    [{ enum: [{}] }, 'enum[0]: expected a string, a number'],
    [{ required: ['b'], additionalProperties: false }, 'b is not in properties'],
    [{ pattern: '(' }, 'pattern: Invalid regular expression'],
    [{ pattern: '(a)\\1' }, 'backreferences are not supported'],
    [{ pattern: '(?=a)' }, 'lookarounds'],
    [{ pattern: '(?i:a)' }, 'flags'],
  ])('%j is refused', (field, message) => {
    expect(errorsOf(field)).toContain(message);
  });

  test('a spec is an object', () => {
    expect(compileSchema({})).toMatchObject({ error: [{ field: 'spec.schema.type' }] });
  });

  test('ajv accepts and refuses the same values', async () => {
    const scalar = fc.constantFrom(null, true, 0, 1, 1.5, 2, '', 'a', 'ab', '1', '😀');
    const keys = fc.constantFrom('a', 'b', 'c');
    const size = fc.nat(2);
    const { schema, value } = fc.letrec((tie) => {
      const sometimes = (fields: Record<string, fc.Arbitrary<unknown>>) =>
        fc
          .subarray(Object.entries(fields), { maxLength: 3 })
          .chain((some) => fc.record(Object.fromEntries(some), { noNullPrototype: true }));
      const several = fc.array(tie('schema'), { minLength: 1, maxLength: 2 });
      const fieldsOf = (name: string) => fc.dictionary(keys, tie(name), { noNullPrototype: true });
      const leaf = {
        type: fc.constantFrom('object', 'array', 'string', 'integer', ['number', 'null']),
        enum: fc.uniqueArray(scalar, { minLength: 1 }),
        const: scalar,
        required: fc.uniqueArray(keys),
        pattern: fc.constantFrom('^a', '^.$', '\\d', '^\\p{L}{2}$'),
        uniqueItems: fc.boolean(),
        ...Object.fromEntries(
          ['Length', 'Items', 'Properties', 'imum']
            .flatMap((what) => [`min${what}`, `max${what}`])
            .concat('exclusiveMinimum', 'exclusiveMaximum')
            .map((keyword) => [keyword, size]),
        ),
      };
      const inner = {
        allOf: several,
        anyOf: several,
        oneOf: several,
        items: tie('schema'),
        properties: fieldsOf('schema'),
        additionalProperties: tie('schema'),
      };
      const list = fc.array(tie('value'), { maxLength: 3 });
      return {
        schema: fc.oneof({ maxDepth: 2 }, sometimes(leaf), fc.boolean(), sometimes(inner)),
        value: fc.oneof({ maxDepth: 2 }, scalar, list, fieldsOf('value')),
      };
    });
    const ajv = new Ajv2020({ strict: false, validateSchema: false });
    const values = await fc.sample(value, { numRuns: 40, seed: 1 });
    const verdicts = (await fc.sample(schema, { numRuns: 300, seed: 1 })).flatMap((field) => {
      const compiled = compileSchema(withField(field));
      if (!compiled.ok) return [];
      const accepts = ajv.compile(withField(field));
      const own = values.map((a) => compiled.value({ a }).length === 0);
      expect(own, JSON.stringify(field)).toEqual(values.map((a) => accepts({ a })));
      return own;
    });
    expect(verdicts.filter(Boolean).length).toBeGreaterThan(2_000);
    expect(verdicts.filter((one) => !one).length).toBeGreaterThan(2_000);
  });

  test('a field may have the name of a keyword, or of an inherited property', () => {
    const field = { properties: { $ref: { type: 'string' } }, additionalProperties: false };
    expect(errorsOf(field, { $ref: 'x', constructor: 1 })).toBe(
      'spec.a.constructor: unknown field',
    );
    expect(errorsOf({ required: ['toString'] }, {})).toBe('spec.a.toString: is missing');
  });
});

describe('kinds/bounded-validation', () => {
  test('a pattern does not backtrack', () => {
    expect(errorsOf({ pattern: '^(a+)+$' }, `${'a'.repeat(20_000)}!`)).toContain('must match');
  });

  test.each(['a'.repeat(201), '[a-z]{1000}'.repeat(5), '\\p{L}'.repeat(40)])(
    'a large pattern is refused',
    (pattern) => {
      expect(errorsOf({ pattern })).toContain('too long or repeat too much');
    },
  );

  test.each([
    [{ pattern: '[ab]{900}c' }, 'a'.repeat(30_000)],
    [{ allOf: Array(900).fill({ items: {} }) }, Array(10_000).fill(1)],
    [{ allOf: Array(1_000).fill({ uniqueItems: true }) }, Array.from(Array(5_000).keys())],
    [{ items: { anyOf: [...Array(1_000).fill({ const: 0 }), true] } }, Array(10_000).fill(1)],
  ])('a spec that needs too many steps is refused: %#', (field, value) => {
    expect(errorsOf(field, value)).toMatch(/^spec: takes too long to check/);
  });

  test('a schema with too many parts is refused', () => {
    expect(errorsOf({ allOf: Array(2_000).fill({}) })).toContain('at most 2000 subschemas');
  });

  test('a spec of the maximum size passes a usual schema', () => {
    const items = { type: 'object', properties: { id: { pattern: '^[a-z0-9]+$' } } };
    const list = Array.from({ length: 2_000 }, (_, at) => ({ id: `x${at}` }));
    expect(errorsOf({ items, uniqueItems: true }, list)).toBe('');
  });
});
