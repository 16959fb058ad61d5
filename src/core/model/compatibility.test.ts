import { describe, expect, test } from 'vitest';
import * as z from 'zod/mini';
import { extensible, forManifests, tolerant, withoutDefaults } from './compatibility.ts';

const port = z.strictObject({
  name: z._default(z.string(), 'http'),
  hostPort: z.optional(z.int()),
});
const schema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('web'),
    ports: z._default(z.array(port), []),
    update: z.prefault(z.strictObject({ parallel: z._default(z.int(), 1) }), {}),
    env: z._default(z.record(z.string(), z.string()), {}),
  }),
  z.strictObject({ kind: z.literal('none') }),
]);

describe('tolerant', () => {
  test('ignores unknown fields at every depth', () => {
    const newer = {
      kind: 'web',
      ports: [{ name: 'a', tls: true }],
      update: { parallel: 2, canary: 1 },
      secrets: [],
    };
    expect(schema.safeParse(newer).success).toBe(false);
    expect(tolerant(schema).parse(newer)).toEqual({
      kind: 'web',
      ports: [{ name: 'a' }],
      update: { parallel: 2 },
      env: {},
    });
  });

  test.each([
    ['readonly', z.readonly(z.array(port))],
    ['tuple', z.tuple([port])],
    ['pipe', z.pipe(z.unknown(), z.array(port))],
  ])('ignores unknown fields inside a %s', (_, wrapped: z.ZodMiniType) => {
    expect(tolerant(wrapped).parse([{ name: 'a', tls: true }])).toEqual([{ name: 'a' }]);
  });

  test('does not copy a schema that has no unknown fields to ignore', () => {
    const names = z.optional(z.array(z.string().check(z.maxLength(3))));
    expect(tolerant(names)).toBe(names);
  });

  test('refuses a known field of the wrong type', () => {
    expect(tolerant(schema).safeParse({ kind: 'web', update: { parallel: 'two' } }).success).toBe(
      false,
    );
    expect(tolerant(schema).safeParse({ kind: 'job' }).success).toBe(false);
  });

  test('reads data that a check for manifests would refuse', () => {
    const word = z.string().check(z.maxLength(3), forManifests(z.regex(/^[a-z]*$/)));
    const command = z.strictObject({ words: z.array(word).check(forManifests(z.maxLength(1))) });
    expect(command.safeParse({ words: ['a1'] }).success).toBe(false);
    expect(tolerant(command).parse({ words: ['a1', 'b'] })).toEqual({ words: ['a1', 'b'] });
    expect(tolerant(command).safeParse({ words: ['long'] }).success).toBe(false);
  });
});

test('extensible ignores unknown fields, but keeps the checks for manifests', () => {
  const file = z.strictObject({ path: z.string().check(forManifests(z.startsWith('/'))) });
  expect(extensible(file).parse({ path: '/a', mode: 1 })).toEqual({ path: '/a' });
  expect(extensible(file).safeParse({ path: '../a' }).success).toBe(false);
});

describe('withoutDefaults', () => {
  test.each([
    [{ kind: 'web' }, { kind: 'web' }],
    [{ kind: 'none' }, { kind: 'none' }],
    [
      { kind: 'web', ports: [{}, { hostPort: 80 }], update: { parallel: 1 } },
      { kind: 'web', ports: [{}, { hostPort: 80 }] },
    ],
    [
      { kind: 'web', update: { parallel: 3 }, env: { constructor: 'x' } },
      { kind: 'web', update: { parallel: 3 }, env: { constructor: 'x' } },
    ],
  ])('leaves out what reading %j puts back', (written, expected) => {
    const parsed = schema.parse(written);
    const short = withoutDefaults(schema, parsed);
    expect(short).toEqual(expected);
    expect(schema.parse(short)).toEqual(parsed);
  });
});
