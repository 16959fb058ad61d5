import { expect, test } from 'vitest';
import * as z from 'zod/mini';
import { boundedString, maxItems } from './length-checks.ts';

test('no check sees a string that is too long', () => {
  const seen: unknown[] = [];
  const record = z.refine((value) => seen.push(value) > 0);
  const name = boundedString(3).check(record);
  const schema = z.object({ name, data: z.record(name, z.int()) }).check(record);
  expect(schema.safeParse({ name: 'long', data: {} }).error?.issues).toMatchObject([
    { code: 'too_big', path: ['name'] },
  ]);
  expect(seen).toEqual([]);
  expect(schema.safeParse({ name: 'ok', data: { long: 1 } }).success).toBe(false);
  expect(seen).toEqual(['ok']);
});

test('no check sees an array that is too long', () => {
  const seen: unknown[] = [];
  const record = z.refine((value) => seen.push(value) > 0);
  const schema = z.object({ list: z.array(z.int()).check(maxItems(1), record) }).check(record);
  expect(schema.safeParse({ list: [1, 2] }).error?.issues).toMatchObject([{ code: 'too_big' }]);
  expect(seen).toEqual([]);
});
