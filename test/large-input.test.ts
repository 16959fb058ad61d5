/** Validation takes little memory, however many errors an input has (ADR 0020). */
import { getHeapStatistics } from 'node:v8';
import { expect, test } from 'vitest';
import * as z from 'zod/mini';
import { boundedString } from '../src/core/base/length-checks.ts';
import { limits } from '../src/core/base/limits/limits.ts';
import { extensible, tolerant } from '../src/core/model/compatibility.ts';
import { parseBounded } from '../src/core/model/validation.ts';

const item = z.object({ name: boundedString(4).check(z.minLength(1)) });
const listOf = (value: unknown, length = 10_000) => Array.from({ length }, () => value);
const keysOf = (value: unknown) => ({ ...listOf(value) });

test.each([
  ['an array', z.array(item), listOf],
  ['nested arrays', z.array(z.array(item)), (value: unknown) => listOf(listOf(value, 100), 100)],
  ['a record', z.record(z.string(), item), keysOf],
  ['an object with further keys', z.catchall(z.object({}), item), keysOf],
])('%s has a limited number of issues, and keeps all valid items', (_, schema, repeat) => {
  const checked = (schema as z.ZodMiniType).check(
    z.refine(() => expect.unreachable('a check saw an incomplete value')),
  );
  for (const wrong of [{}, { name: '' }, { name: 'too long' }])
    expect(parseBounded(checked, repeat(wrong)).error?.issues).toHaveLength(1);
  expect(parseBounded(schema, repeat({ name: 'a' })).data).toEqual(repeat({ name: 'a' }));
});

test('validation stops among the wrong keys of a record', () => {
  const seen = new Set<string>();
  const key = z.string().check(z.refine((name) => !seen.add(name)));
  const { error } = parseBounded(z.record(key, z.string()), keysOf('a'));
  expect(error?.issues).toMatchObject([{ message: 'has too many errors' }]);
  expect(seen.size).toBeLessThanOrEqual(limits.validationErrors + 1);
});

test('a large input with few errors has the same ones as without the limit', () => {
  const input = [...listOf({ name: 'a' }), {}, { name: '' }, { name: 'too long' }, 1];
  const { error } = parseBounded(z.array(item), input);
  expect(error?.issues).toHaveLength(4);
  expect(error?.issues).toEqual(z.array(item).safeParse(input).error?.issues);
});

test.each([
  ['a record', z.record(z.string(), z.string())],
  ['a loose object', z.looseObject({})],
])('%s with numeric keys stays small', (_, schema) => {
  const value = JSON.parse('{"800":"a","2200":"b","3320":"c"}');
  const list = z.array(schema);
  const withLargeKeys = { ...value, [2 ** 31]: 'd', [2 ** 31 + 1]: 'e' };
  for (const parse of [
    (input: unknown) => parseBounded(list, input).data ?? [],
    (input: unknown) => tolerant(list).parse(input),
    (input: unknown) => extensible(list).parse(input),
  ]) {
    const before = getHeapStatistics().used_heap_size;
    const parsed = parse(listOf(value));
    // zod alone takes 40 kB for each.
    expect((getHeapStatistics().used_heap_size - before) / parsed.length).toBeLessThan(10_000);
    expect(parsed[0]).toEqual(value);
    expect(parse(listOf(withLargeKeys, 500))[0]).toEqual(withLargeKeys);
  }
});

test('the copy of a schema gives each value its own default', () => {
  const labels = z._default(z.record(z.string(), z.string()), () => ({}));
  const [first, second] =
    parseBounded(tolerant(z.array(z.object({ labels }))), listOf({})).data ?? [];
  expect(first).toEqual({ labels: {} });
  expect(first?.labels).not.toBe(second?.labels);
});

test('a list in the place of a record is refused, and left as it is', () => {
  const list = ['A=b'];
  expect(tolerant(z.record(z.string(), z.string())).safeParse(list).success).toBe(false);
  expect(list).toHaveLength(1);
});
