/** The changes to the bundled zod (ADR 0020). Other unit tests use the original. */
import { join } from 'node:path';
import { getHeapStatistics } from 'node:v8';
import { runInThisContext } from 'node:vm';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import type * as zod from 'zod/mini';

const STEP = join(import.meta.dirname, '../scripts/steps/harden-zod.mjs');
const { outputFiles } = await build({
  bundle: true,
  entryPoints: ['zod/mini'],
  globalName: 'z',
  plugins: [(await import(STEP)).hardenZod],
  write: false,
});
const z: typeof zod = runInThisContext(`(() => { ${outputFiles[0]?.text}; return z; })()`);

const item = z.object({ name: z.string().check(z.minLength(1)) });
const listOf = (value: object) => Array.from({ length: 10_000 }, () => value);

test.each([
  ['an array', z.array(item), listOf],
  ['a record', z.record(z.string(), item), (value: object) => ({ ...listOf(value) })],
])('%s has a limited number of issues, and keeps all valid items', (_, schema, repeat) => {
  const checked = schema.check(
    z.refine(() => expect.unreachable('a check saw an incomplete value')),
  );
  for (const wrong of [{}, { name: '' }])
    expect(checked.safeParse(repeat(wrong)).error?.issues).toHaveLength(101);
  expect(schema.parse(repeat({ name: 'a' }))).toEqual(repeat({ name: 'a' }));
});

test.each([
  ['a record', z.record(z.string(), z.string())],
  ['a loose object', z.looseObject({})],
])('%s with numeric keys stays small', (_, schema) => {
  const value = JSON.parse('{"800":"a","2200":"b","3320":"c"}');
  const before = getHeapStatistics().used_heap_size;
  const list = z.array(schema).parse(listOf(value));
  // The original takes 40 kB for each.
  expect((getHeapStatistics().used_heap_size - before) / list.length).toBeLessThan(10_000);
  const withLargeKeys = { ...value, [2 ** 31]: 'd', [2 ** 31 + 1]: 'e' };
  expect(schema.parse(withLargeKeys)).toEqual(withLargeKeys);
});
